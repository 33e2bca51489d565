// rename, which also keeps handles and back references in step.
#include <fcntl.h>
#include <unistd.h>

#include "protocol/brick/salvage_requests.h"
#include "protocol/lock_keys.h"
#include "protocol/names/replace_condition.h"
#include "protocol/recycle.h"
#include "xlators/storage/posix/backend/back_refs.h"
#include "xlators/storage/posix/checksums/file_checksums.h"
#include "xlators/storage/posix/entry/entry.h"

namespace ashlar::posix {
namespace {

/// An object that a rename moves or replaces.
struct Operand {
  bool exists = false;
  struct stat st{};
  Gfid gfid;             ///< Null when it has none.
  bool is_open = false;  ///< A file that loses its last name is open or held.
  bool is_held = false;  ///< See protocol/brick/held_files.h.
  bool is_dir() const { return S_ISDIR(st.st_mode); }
  std::uint32_t user_links() const {
    return static_cast<std::uint32_t>(st.st_nlink > 0 && !is_dir() ? st.st_nlink - 1 : st.st_nlink);
  }
};

Result<Void> look_for(Operand& operand, int dirfd, const std::string& name) {
  const Errno found = Node::of_name(dirfd, name).stat(operand.st);
  if (found != Errno::ok && found != Errno::noent) return fail(found);
  operand.exists = found == Errno::ok;
  return Void{};
}

Result<Void> find_gfid(Operand& operand, int dirfd, const std::string& name) {
  if (!operand.exists || !operand.gfid.is_null()) return Void{};
  Result<Gfid> gfid = gfid_of_name(dirfd, name, operand.st, nullptr);
  if (gfid)
    operand.gfid = *gfid;
  else if (gfid.error().code != Errno::nodata)
    return std::unexpected(gfid.error());
  return Void{};
}

/// Applies the conditions of a rename into the recycle bin, which stands for an unlink.
Result<Void> check_deletion(const Rename& op, int from_dir, const Operand& source, const Node& bin,
                            std::string_view origin) {
  if (!op.xdata.contains(recycle::keep_key)) return Void{};
  if (source.is_dir()) return fail(Errno::isdir, origin);
  if (op.xdata.contains(unlink_keys::no_linkto)) {
    TRY(const bool has_linkto, Node::of_name(from_dir, op.from.name).has_xattr(names::linkto));
    if (has_linkto) return fail(Errno::busy, origin);
  }
  // The bricks of a set can count differently. This refusal therefore takes the form of a yield,
  // which the client overrules if another brick has renamed the file.
  if (source.user_links() > 1 && recycle::is_unexamined(op.xdata) &&
      op.xdata.get_int(file_lock::yields) == 1) {
    Error refusal(Errno::busy, origin);
    file_lock::yield_to_holder(refusal.xdata);
    return std::unexpected(std::move(refusal));
  }
  return check_parent_xattr(bin, op.xdata, origin);
}

/// Checks that the request is meant for the objects that it would move and replace.
Result<Void> check_operands(const Rename& op, const Operand& source, const Operand& victim,
                            std::string_view origin) {
  if (op.xdata.get_gfid(source_condition::key).value_or(source.gfid) != source.gfid)
    return fail(Errno::stale, origin, "the old name leads to another object");
  if (op.xdata.contains(replace_condition::key)) {
    const std::optional<Gfid> expected = replace_condition::expected_in(op.xdata);
    if (!expected) return fail(Errno::inval, origin, "the condition of the rename is not a gfid");
    if (source.is_dir()) return fail(Errno::isdir, origin);
    std::optional<replace_condition::Holder> holder;
    if (victim.exists) holder = {.gfid = victim.gfid, .is_dir = victim.is_dir()};
    return replace_condition::check(*expected, holder, origin);
  }
  // Requests that come over the wire know only the name of the target.
  if (victim.exists && victim.is_dir() && op.to.inode && op.to.inode->gfid() != victim.gfid &&
      source.gfid != victim.gfid)
    return fail(Errno::exist, origin, "the target directory does not have the gfid in the request");
  return Void{};
}

/// One rename whose source and victim have been identified.
struct RenamePlan {
  const Brick& brick;
  const Settings& settings;
  const Log& log;
  const Call& call;
  const Rename& op;
  int from_dir, to_dir;
  Gfid from_parent, to_parent;
  Operand source, victim;
  Object* object;                ///< The source's; null when it has no gfid.
  bool has_lost_handle = false;  ///< The source is a directory, and is left without a handle.

  bool moves_directory() const { return source.is_dir() && !source.gfid.is_null(); }
  bool replaces() const {
    return victim.exists && !victim.gfid.is_null() && victim.gfid != source.gfid;
  }
  bool ends_a_file() const { return replaces() && !victim.is_dir() && victim.user_links() <= 1; }
};

/// Adds the back reference to the new name before that name exists. A crash in between then leaves
/// a surplus reference, which gfid_to_path detects, and never a file without one.
/// cost  1 syscall
Errno add_new_back_ref(const RenamePlan& plan) {
  if (!plan.object || plan.source.is_dir() || !plan.settings.options.gfid2path) return Errno::ok;
  const Errno recorded = add_gfid2path(plan.brick, plan.brick.handle(plan.source.gfid),
                                       plan.to_parent, plan.op.to.name);
  if (recorded == Errno::ok || is_storage_error(recorded)) return recorded;
  plan.log.warning("cannot record the new name of <gfid:{}> in trusted.gfid2path: {}",
                   plan.source.gfid.text(), describe(recorded));
  return Errno::ok;
}

/// Removes the back reference to a name that the file does not have.
void remove_back_ref(const RenamePlan& plan, const Gfid& parent, const std::string& name) {
  if (!plan.object || plan.source.is_dir() || !plan.settings.options.gfid2path) return;
  // May be missing on files older than the feature.
  plan.brick.handle(plan.source.gfid).remove_xattr(gfid2path(parent, name).key.c_str());
}

void count_in_new_parent(const RenamePlan& plan) {
  if (!plan.object || plan.source.is_dir() || !plan.settings.options.update_link_count_parent)
    return;
  std::lock_guard lock(plan.object->update);
  add_to_pgfid(plan.brick.handle(plan.source.gfid), plan.to_parent, 1);  // lookup repairs it
}

/// Removes the handle of a replaced directory, or the back reference of a replaced hard link.
/// cost  1 syscall
void forget_victim(const RenamePlan& plan) {
  if (!plan.replaces() || plan.ends_a_file()) return;
  const Gfid& gfid = plan.victim.gfid;
  if (!plan.victim.is_dir()) {
    if (plan.settings.options.gfid2path)
      plan.brick.handle(gfid).remove_xattr(gfid2path(plan.to_parent, plan.op.to.name).key.c_str());
    return;
  }
  if (const Errno removed = plan.brick.remove_handle(gfid); removed != Errno::ok)
    plan.log.warning(
        "cannot remove the handle of {}, which {} replaced: {}; the next lookup removes it",
        gfid.text(), describe(plan.op.from), describe(removed));
}

Errno replace_on_backend(const RenamePlan& plan) {
  const auto move = [&] {
    return ::renameat(plan.from_dir, plan.op.from.name.c_str(), plan.to_dir,
                      plan.op.to.name.c_str());
  };
  if (!plan.ends_a_file()) return move() == 0 ? Errno::ok : last_errno();
  const Operand& victim = plan.victim;
  const LastName file{
      Node::of_name(plan.to_dir, plan.op.to.name),  victim.gfid,   victim.st, victim.is_open,
      salvage::is_repair(plan.call, plan.op.xdata), victim.is_held};
  return plan.brick.remove_last_name(file, plan.log, move);
}

Errno rename_on_backend(const RenamePlan& plan) {
  if (const Errno recorded = add_new_back_ref(plan); recorded != Errno::ok) return recorded;
  if (plan.moves_directory())
    if (const Errno begun =
            plan.brick.begin_directory_move(plan.source.gfid, plan.to_parent, plan.op.to.name);
        begun != Errno::ok)
      return begun;
  const bool counts =
      plan.settings.options.update_link_count_parent && plan.object && !plan.source.is_dir();
  auto count = [&](int difference) {
    std::lock_guard lock(plan.object->update);
    return add_to_pgfid(plan.brick.handle(plan.source.gfid), plan.from_parent, difference);
  };
  const bool is_counted = counts && count(-1) == Errno::ok;
  const Errno code = replace_on_backend(plan);
  if (code == Errno::ok) return code;
  if (is_counted) count(1);  // if this fails too, lookup repairs the count
  remove_back_ref(plan, plan.to_parent, plan.op.to.name);
  if (plan.moves_directory()) plan.brick.cancel_directory_move(plan.source.gfid);
  return code;
}

/// Renames the object, and replaces its back reference.
Errno move_name(const RenamePlan& plan) {
  Errno moved = Errno::ok;
  const auto move = [&] {
    moved = rename_on_backend(plan);
    if (moved == Errno::ok) remove_back_ref(plan, plan.from_parent, plan.op.from.name);
  };
  Checksums& checksums = plan.brick.checksums();
  const Operand& file = plan.source;
  if (plan.object && S_ISREG(file.st.st_mode) && checksums.epochs().is_enabled())
    checksums.of(file.gfid, file.st.st_ino)->make_room_for(plan.brick.handle(file.gfid), move);
  else
    move();
  return moved;
}

/// cost  a file onto a new name: 4 syscalls (rename, 2 xattrs, stat)
Result<struct stat> execute_rename(RenamePlan& plan, std::string_view origin) {
  const bool is_same_file = plan.victim.exists && plan.victim.st.st_ino == plan.source.st.st_ino &&
                            plan.victim.st.st_dev == plan.source.st.st_dev;
  if (is_same_file) return plan.source.st;  // rename(2) leaves both names
  const NameChange change(plan.brick, {{plan.source.gfid, plan.to_parent, plan.op.to.name},
                                       {plan.source.gfid, plan.from_parent, plan.op.from.name},
                                       {plan.victim.gfid, plan.to_parent, plan.op.to.name}});
  if (const Errno moved = move_name(plan); moved != Errno::ok) return fail(moved, origin);
  count_in_new_parent(plan);
  forget_victim(plan);
  if (plan.moves_directory()) {
    Result<Void> linked =
        plan.brick.end_directory_move(plan.source.gfid, plan.to_parent, plan.op.to.name);
    plan.has_lost_handle = !linked;
    if (!linked)
      plan.log.error("cannot create the handle of {}: {}; the next lookup by name creates it",
                     describe(plan.op.to), describe(linked.error()));
  }
  struct stat st;
  const Errno found = Node::of_name(plan.to_dir, plan.op.to.name).stat(st);
  if (found != Errno::ok) return fail(found, origin);
  return st;
}

void report_victim(const Rename& op, const Operand& source, const Operand& victim,
                   Rename::Reply& reply) {
  if (victim.exists && !victim.is_dir() && victim.gfid == source.gfid)
    reply.xdata.set_int(rename_keys::kept_both, 1);
  if (op.xdata.contains(keys::get_link_count))
    reply.xdata.set_uint(keys::get_link_count, victim.exists ? victim.user_links() : 0);
  if (op.xdata.contains(keys::request_link_count))
    reply.xdata.set_uint(keys::response_link_count, victim.exists ? victim.user_links() : 0);
}

}  // namespace

/// cost  a known file to a new name in the same directory: 8 syscalls (fstat parent, stat both
///       names, rename, 2 xattrs, stat, fstat parent); over a known file 2 more, into another
///       directory 2 more, for each unknown one of both 1 more
Result<Rename::Reply> Posix::serve(Call& call, Rename& op) {
  TRY_VOID(check_entry(op.from));
  TRY_VOID(check_entry(op.to));
  // Lock the parents in gfid order, so that two renames cannot deadlock.
  const bool is_one_parent = op.from.parent == op.to.parent;
  Object* parents[] = {&object_of(*op.from.parent), &object_of(*op.to.parent)};
  if (parents[1]->gfid() < parents[0]->gfid()) std::swap(parents[0], parents[1]);
  std::lock_guard lock(parents[0]->names);
  std::unique_lock<Mutex> second_lock;
  if (!is_one_parent) second_lock = std::unique_lock(parents[1]->names);
  Target from(*this, op.from.parent);
  Target to(*this, op.to.parent);
  const Settings& settings = *settings_;
  Operand source, victim;
  Rename::Reply reply;
  auto look = [&]() -> Result<Void> {
    TRY_VOID(from.resolve_parent());
    reply.preoldparent = reply.prenewparent = from.iatt();
    if (!is_one_parent) TRY_VOID(to.resolve_parent());
    if (!is_one_parent) reply.prenewparent = to.iatt();
    Target& target = is_one_parent ? from : to;
    const Errno found = Node::of_name(from.fd(), op.from.name).stat(source.st);
    if (found != Errno::ok) return fail(found, name());
    source.exists = true;
    TRY_VOID(check_deletion(op, from.fd(), source, target.node(), name()));
    return look_for(victim, target.fd(), op.to.name);
  };
  TRY_VOID(offload_brief(look));
  const int from_dir = from.fd();
  const int to_dir = is_one_parent ? from.fd() : to.fd();
  // The parents' names are locked, so both objects keep their names and inode numbers.
  if (const Object* known = find_by_ino(source.st, ino_generation_)) source.gfid = known->gfid();
  if (const Object* known = victim.exists ? find_by_ino(victim.st, ino_generation_) : nullptr)
    victim.gfid = known->gfid();
  auto identify = [&]() -> Result<Void> {
    TRY_VOID(find_gfid(source, from_dir, op.from.name));
    return find_gfid(victim, to_dir, op.to.name);
  };
  if (source.gfid.is_null() || (victim.exists && victim.gfid.is_null()))
    TRY_VOID(offload_brief(identify));
  TRY_VOID(check_operands(op, source, victim, name()));
  InodePtr inode;
  if (!source.gfid.is_null()) inode = inodes().intern(source.gfid, source.st.st_mode);
  Object* object = inode ? &object_of(*inode) : nullptr;
  InodePtr other_file;  // outlives its lock
  std::unique_lock<Mutex> other_names;
  if (victim.exists && !victim.is_dir() && !victim.gfid.is_null() && victim.gfid != source.gfid) {
    other_file = inodes().intern(victim.gfid, victim.st.st_mode);
    other_names = std::unique_lock(object_of(*other_file).names);
  }
  if (other_file && victim.user_links() > 1)
    TRY_VOID(offload_brief([&] { return look_for(victim, to_dir, op.to.name); }));
  InodePtr replaced;
  if (victim.exists && victim.gfid != source.gfid && !victim.gfid.is_null() &&
      (victim.is_dir() || victim.user_links() <= 1))
    replaced = inodes().intern(victim.gfid, victim.st.st_mode);
  victim.is_held = replaced && !victim.is_dir() && object_of(*replaced).is_held;
  victim.is_open = victim.is_held || (replaced && !victim.is_dir() && replaced->open_fds() > 0);
  RenamePlan plan{*brick_, settings,    log_,      call,   op,     from_dir,
                  to_dir,  from.gfid(), to.gfid(), source, victim, object};
  LastNameRemoval removal(*this, replaced ? &object_of(*replaced) : nullptr);
  struct stat st{};
  auto act = [&]() -> Result<Void> {
    // A link may have been made since.
    if (struct stat now;
        plan.ends_a_file() && Node::of_name(to_dir, op.to.name).stat(now) == Errno::ok)
      plan.victim.st.st_nlink = now.st_nlink;
    TRY(st, execute_rename(plan, name()));
    if (victim.is_dir() || plan.ends_a_file()) removal.confirm(victim.is_open);
    reply.stat = attributes_of(st, source.gfid);
    if (object && settings.options.ctime) {
      const Node node = Node::of_name(to_dir, op.to.name);
      const std::uint32_t flags = call.time_flags & time_flags::ctime;
      if (flags) object->times.advance_and_flush(node, flags, call.time);
      object->times.show_in(node, reply.stat);
    }
    report_victim(op, source, victim, reply);
    TRY(reply.postoldparent, from.parent_after(call));
    reply.postnewparent = reply.postoldparent;
    if (!is_one_parent) {
      TRY(reply.postnewparent, to.parent_after(call));
    }
    return Void{};
  };
  const Result<Void> outcome = offload_brief(act);
  // A lookup checks the handle of a directory only if the directory is not cached.
  if (plan.has_lost_handle) {
    fds_.drop(*object);
    forget_ino(*object);
  }
  TRY_VOID(outcome);
  if (victim.is_open && plan.ends_a_file()) track_unlinked(*replaced, object_of(*replaced));
  if (object) {
    if (!plan.has_lost_handle) cache_ino(*object, st);
    queue_if_dirty(*inode, *object);
  }
  return reply;
}

}  // namespace ashlar::posix
