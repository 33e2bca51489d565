// rename (spec/brick.md §9.10).
#include <fcntl.h>
#include <unistd.h>

#include "protocol/entry_keys.h"
#include "xlators/storage/posix/back_refs.h"
#include "xlators/storage/posix/entry.h"

namespace ashlar::posix {
namespace {

/// An object that a rename moves or replaces.
struct Party {
  bool exists = false;
  struct stat st{};
  Gfid gfid;             ///< Null when it has none.
  bool is_open = false;  ///< Of a file that loses its last name.
  bool is_dir() const { return S_ISDIR(st.st_mode); }
  std::uint32_t user_links() const {
    return static_cast<std::uint32_t>(st.st_nlink > 0 && !is_dir() ? st.st_nlink - 1 : st.st_nlink);
  }
};

Result<Void> look_for(Party& party, int dirfd, const std::string& name) {
  const Errno found = Node::of_name(dirfd, name).stat(party.st);
  if (found != Errno::ok && found != Errno::noent) return fail(found);
  party.exists = found == Errno::ok;
  return Void{};
}

Result<Void> find_gfid(Party& party, int dirfd, const std::string& name) {
  if (!party.exists || !party.gfid.is_null()) return Void{};
  Result<Gfid> gfid = gfid_of_name(dirfd, name, party.st, nullptr);
  if (gfid)
    party.gfid = *gfid;
  else if (gfid.error().code != Errno::nodata)
    return std::unexpected(gfid.error());
  return Void{};
}

/// One rename, when everything about its parties is known.
struct Move {
  const Brick& brick;
  const Settings& settings;
  const Log& log;
  const Rename& op;
  int from_dir, to_dir;
  Gfid from_parent, to_parent;
  Party source, victim;
  Object* object;  ///< The source's; null when it has no gfid.

  bool moves_directory() const { return source.is_dir() && !source.gfid.is_null(); }
  bool replaces() const {
    return victim.exists && !victim.gfid.is_null() && victim.gfid != source.gfid;
  }
  bool ends_a_file() const { return replaces() && !victim.is_dir() && victim.user_links() <= 1; }
};

/// The back reference to the new name. Made before the name is: a crash between both must leave a
/// reference too many, which gfid_to_path finds out, and not a file without one. cost  1 syscall
void note_new_name(const Move& move) {
  if (!move.object || move.source.is_dir() || !move.settings.options.gfid2path) return;
  const Errno noted = add_gfid2path(move.brick, move.brick.handle(move.source.gfid), move.to_parent,
                                    move.op.to.name);
  if (noted != Errno::ok && noted != Errno::nospc)
    move.log.warning("cannot note the new name of {} in gfid2path: {}", move.source.gfid.text(),
                     describe(noted));
}

/// Takes the back reference to a name away that is not the file's (any more).
void forget_name(const Move& move, const Gfid& parent, const std::string& name) {
  if (!move.object || move.source.is_dir() || !move.settings.options.gfid2path) return;
  // May be missing on files older than the feature.
  move.brick.handle(move.source.gfid).remove_xattr(gfid2path(parent, name).key.c_str());
}

void count_in_new_parent(const Move& move) {
  if (!move.object || move.source.is_dir() || !move.settings.options.update_link_count_parent)
    return;
  std::lock_guard lock(move.object->update);
  add_to_pgfid(move.brick.handle(move.source.gfid), move.to_parent, 1);  // mended by lookup
}

/// A replaced directory's handle goes, or what tells of a replaced file's name. cost  1 syscall
void forget_victim(const Move& move) {
  if (!move.replaces() || move.ends_a_file()) return;
  const Gfid& gfid = move.victim.gfid;
  if (!move.victim.is_dir()) {
    if (move.settings.options.gfid2path)
      move.brick.handle(gfid).remove_xattr(gfid2path(move.to_parent, move.op.to.name).key.c_str());
    return;
  }
  if (const Errno removed = move.brick.remove_handle(gfid); removed != Errno::ok)
    move.log.warning("cannot remove the handle of {}, which {} replaced: {}; the next lookup does",
                     gfid.text(), describe(move.op.from), describe(removed));
}

/// A file's handle goes before its last name: a crash in between leaves a name, which a lookup mends,
/// and not a handle without one, whose space nobody would free.
Errno replace_on_backend(const Move& move) {
  const Party& victim = move.victim;
  if (move.ends_a_file())
    if (const Errno retired = move.brick.retire_handle(victim.gfid, victim.is_open);
        retired != Errno::ok)
      return retired;
  if (::renameat(move.from_dir, move.op.from.name.c_str(), move.to_dir, move.op.to.name.c_str()) ==
      0)
    return Errno::ok;
  const Errno code = last_errno();
  if (!move.ends_a_file()) return code;
  const Result<Void> undone = move.brick.give_handle_back(victim.gfid, victim.is_open, move.to_dir,
                                                          move.op.to.name, victim.st);
  if (!undone)
    move.log.error("cannot restore the handle of {}: {}; the next lookup by name does",
                   describe(move.op.to), describe(undone.error()));
  return code;
}

Errno rename_on_backend(const Move& move) {
  // A crash must not leave a handle that leads to a name which may become another directory.
  if (move.moves_directory())
    if (const Errno removed = move.brick.remove_handle(move.source.gfid); removed != Errno::ok)
      return removed;
  const bool counts =
      move.settings.options.update_link_count_parent && move.object && !move.source.is_dir();
  auto count = [&](int difference) {
    std::lock_guard lock(move.object->update);
    return add_to_pgfid(move.brick.handle(move.source.gfid), move.from_parent, difference);
  };
  const bool is_counted = counts && count(-1) == Errno::ok;
  note_new_name(move);
  const Errno code = replace_on_backend(move);
  if (code == Errno::ok) return code;
  if (is_counted) count(1);  // mended by lookup if this fails too
  forget_name(move, move.to_parent, move.op.to.name);
  if (move.moves_directory()) {
    Result<Void> restored =
        move.brick.link_directory_handle(move.source.gfid, move.from_parent, move.op.from.name);
    if (!restored)
      move.log.error("cannot restore the handle of {}: {}; the next lookup by name does",
                     describe(move.op.from), describe(restored.error()));
  }
  return code;
}

/// cost  a file onto a new name: 4 syscalls (rename, 2 xattrs, stat)
Result<struct stat> carry_out(const Move& move, std::string_view origin) {
  const bool is_same_file = move.victim.exists && move.victim.st.st_ino == move.source.st.st_ino &&
                            move.victim.st.st_dev == move.source.st.st_dev;
  if (is_same_file) return move.source.st;  // rename(2) leaves both names
  if (const Errno moved = rename_on_backend(move); moved != Errno::ok) return fail(moved, origin);
  count_in_new_parent(move);
  forget_name(move, move.from_parent, move.op.from.name);
  forget_victim(move);
  if (move.moves_directory()) {
    Result<Void> linked =
        move.brick.link_directory_handle(move.source.gfid, move.to_parent, move.op.to.name);
    if (!linked)
      move.log.error("cannot make the handle of {}: {}; the next lookup by name does",
                     describe(move.op.to), describe(linked.error()));
  }
  struct stat st;
  const Errno found = Node::of_name(move.to_dir, move.op.to.name).stat(st);
  if (found != Errno::ok) return fail(found, origin);
  return st;
}

}  // namespace

/// cost  a known file to a new name in the same directory: 8 syscalls (fstat parent, stat both
///       names, rename, 2 xattrs, stat, fstat parent); over a known file 2 more, into another
///       directory 2 more, for each unknown one of both 1 more
Result<Rename::Reply> Posix::serve(Call& call, Rename& op) {
  TRY_VOID(check_entry(op.from));
  TRY_VOID(check_entry(op.to));
  // Always in the same order, lest two renames wait for each other.
  const bool is_one_parent = op.from.parent == op.to.parent;
  Object* parents[] = {&object_of(*op.from.parent), &object_of(*op.to.parent)};
  if (parents[1]->gfid() < parents[0]->gfid()) std::swap(parents[0], parents[1]);
  std::lock_guard lock(parents[0]->names);
  std::unique_lock<Mutex> second_lock;
  if (!is_one_parent) second_lock = std::unique_lock(parents[1]->names);
  Target from(*this, op.from.parent);
  Target to(*this, op.to.parent);
  const Settings& settings = *settings_;
  Party source, victim;
  Rename::Reply reply;
  auto look = [&]() -> Result<Void> {
    TRY_VOID(from.resolve_parent());
    reply.preoldparent = reply.prenewparent = from.iatt();
    if (!is_one_parent) {
      TRY_VOID(to.resolve_parent());
      reply.prenewparent = to.iatt();
    }
    const int to_dir = is_one_parent ? from.fd() : to.fd();
    const Errno found = Node::of_name(from.fd(), op.from.name).stat(source.st);
    if (found != Errno::ok) return fail(found, name());
    source.exists = true;
    return look_for(victim, to_dir, op.to.name);
  };
  TRY_VOID(offload_brief(look));
  const int from_dir = from.fd();
  const int to_dir = is_one_parent ? from.fd() : to.fd();
  // The names are held, so that their objects still have them, and their inode numbers.
  if (const Object* known = find_by_ino(source.st, notes_)) source.gfid = known->gfid();
  if (const Object* known = victim.exists ? find_by_ino(victim.st, notes_) : nullptr)
    victim.gfid = known->gfid();
  auto identify = [&]() -> Result<Void> {
    TRY_VOID(find_gfid(source, from_dir, op.from.name));
    return find_gfid(victim, to_dir, op.to.name);
  };
  if (source.gfid.is_null() || (victim.exists && victim.gfid.is_null()))
    TRY_VOID(offload_brief(identify));
  // Requests that come over the wire know only the name of the target.
  if (victim.exists && victim.is_dir() && op.to.inode && op.to.inode->gfid() != victim.gfid &&
      source.gfid != victim.gfid)
    return raise(Errno::exist, "the target is another directory than the request says");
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
  victim.is_open = replaced && !victim.is_dir() && replaced->open_fds() > 0;
  Move move{*brick_,     settings,  log_,   op,     from_dir, to_dir,
            from.gfid(), to.gfid(), source, victim, object};
  Going going(*this, replaced ? &object_of(*replaced) : nullptr);
  struct stat st{};
  auto act = [&]() -> Result<Void> {
    // A link may have been made since.
    if (struct stat now;
        move.ends_a_file() && Node::of_name(to_dir, op.to.name).stat(now) == Errno::ok)
      move.victim.st.st_nlink = now.st_nlink;
    TRY(st, carry_out(move, name()));
    if (victim.is_dir() || move.ends_a_file()) going.gone();
    reply.stat = attributes_of(st, source.gfid);
    if (object && settings.options.ctime) {
      const Node node = Node::of_name(to_dir, op.to.name);
      const std::uint32_t flags = call.time_flags & time_flags::ctime;
      if (flags) object->times.advance_and_flush(node, flags, call.time);
      object->times.show_in(node, reply.stat);
    }
    if (victim.exists && !victim.is_dir() && victim.gfid == source.gfid)
      reply.xdata.set_int(rename_keys::kept_both, 1);
    if (op.xdata.contains(keys::get_link_count))
      reply.xdata.set_uint(keys::get_link_count, victim.exists ? victim.user_links() : 0);
    if (op.xdata.contains(keys::request_link_count))
      reply.xdata.set_uint(keys::response_link_count, victim.exists ? victim.user_links() : 0);
    TRY(reply.postoldparent, from.parent_after(call));
    reply.postnewparent = reply.postoldparent;
    if (!is_one_parent) {
      TRY(reply.postnewparent, to.parent_after(call));
    }
    return Void{};
  };
  TRY_VOID(offload_brief(act));
  if (victim.is_open && move.ends_a_file()) note_unlinked(*replaced, object_of(*replaced));
  if (object) {
    note_ino(*object, st);
    queue_if_dirty(*inode, *object);
  }
  return reply;
}

}  // namespace ashlar::posix
