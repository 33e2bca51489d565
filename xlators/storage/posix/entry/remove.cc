// unlink and rmdir.
#include <fcntl.h>
#include <unistd.h>

#include "protocol/brick/salvage_requests.h"
#include "protocol/names/replace_condition.h"
#include "xlators/storage/posix/backend/back_refs.h"
#include "xlators/storage/posix/entry/entry.h"

namespace ashlar::posix {

Result<Gfid> gfid_of_name(int dirfd, std::string_view name, const struct stat& st,
                          const Object* known) {
  if (known && known->backend_ino == st.st_ino) return known->gfid();
  return read_gfid(Node::of_name(dirfd, name));
}

namespace {

/// The object that an unlink removes a name of.
struct Victim {
  InodePtr inode;  ///< On the lane only. Null while unknown.
  Object* object = nullptr;
  bool is_open = false;

  struct stat st{};
  Gfid gfid;  ///< Null for an object without one.
  bool is_linked_elsewhere() const { return st.st_nlink > 2; }
};

Errno check_unlink_conditions(const Dict& xdata, const Node& node, const Victim& victim) {
  if (xdata.get_int("dont-unlink-for-open-fd").value_or(0) != 0 && victim.is_open)
    return Errno::busy;
  if (xdata.get_int(unlink_keys::keeps_last).value_or(0) != 0 && !victim.is_linked_elsewhere())
    return Errno::busy;
  const bool must_be_linkto = xdata.get_int(unlink_keys::only_linkto).value_or(0) != 0;
  // A file that is or was being migrated may exist on two bricks. If only one instance is removed,
  // the other brings the file back.
  const bool must_lack_linkto = xdata.get_int(unlink_keys::no_linkto).value_or(0) != 0;
  if (!must_be_linkto && !must_lack_linkto) return Errno::ok;
  const Result<bool> has_linkto = node.has_xattr(names::linkto);
  if (!has_linkto) return has_linkto.error().code;
  const bool is_allowed = must_be_linkto ? is_linkto(victim.st) && *has_linkto : !*has_linkto;
  return is_allowed ? Errno::ok : Errno::busy;
}

/// The expected gfid comes last, because a caller that meets a linkto file must learn that first.
Result<Void> check_victim_of_unlink(const Dict& xdata, const Node& node, const Victim& victim,
                                    std::string_view origin) {
  if (const Errno allowed = check_unlink_conditions(xdata, node, victim); allowed != Errno::ok)
    return fail(allowed, origin);
  const std::optional<Gfid> expected = replace_condition::expected_in(xdata);
  if (!expected) return Void{};
  return replace_condition::check(*expected, replace_condition::Holder{.gfid = victim.gfid},
                                  origin);
}

/// Removes the back references to one of several names. cost  1 syscall, 3 with pgfid
void remove_back_refs(const Settings& settings, const Node& node, Object& object,
                      const Gfid& parent, std::string_view name) {
  // Both may be missing, on files older than the feature.
  if (settings.options.update_link_count_parent) {
    std::lock_guard lock(object.update);
    add_to_pgfid(node, parent, -1);
  }
  if (settings.options.gfid2path) node.remove_xattr(gfid2path(parent, name).key.c_str());
}

}  // namespace

/// cost  8 syscalls (fstat parent, stat twice, xattr linkto, handle, unlink, fstat parent; the
///       gfid's xattr unless the object is known); with other links 3 more
Result<Unlink::Reply> Posix::serve(Call& call, Unlink& op) {
  TRY_VOID(check_entry(op.loc));
  std::lock_guard lock(object_of(*op.loc.parent).names);
  Target parent(*this, op.loc.parent);
  const Settings& settings = *settings_;
  Victim victim;
  Unlink::Reply reply;
  // Only the backend knows which object has the name, and only the lane has the object's state.
  auto look = [&]() -> Result<Void> {
    TRY_VOID(parent.resolve_parent());
    reply.preparent = parent.iatt();
    const Errno found = Node::of_name(parent.fd(), op.loc.name).stat(victim.st);
    if (found != Errno::ok) return fail(found, name());
    if (S_ISDIR(victim.st.st_mode)) return fail(Errno::isdir, name());
    return Void{};
  };
  TRY_VOID(offload_brief(look));
  // The parent's names are locked, so the object keeps this name and its inode number.
  const Object* known = find_by_ino(victim.st, ino_generation_);
  if (known) {
    victim.gfid = known->gfid();
  } else {
    Result<Gfid> gfid =
        offload_brief([&] { return gfid_of_name(parent.fd(), op.loc.name, victim.st, nullptr); });
    // An object without a gfid has no handle either.
    if (!gfid && gfid.error().code != Errno::nodata) return raise(gfid.error().code);
    if (gfid) victim.gfid = *gfid;
  }
  if (!victim.gfid.is_null()) {
    victim.inode = inodes().intern(victim.gfid, victim.st.st_mode);
    victim.object = &object_of(*victim.inode);
  }
  std::unique_lock<Mutex> other_names;
  if (victim.object) other_names = std::unique_lock(victim.object->names);
  if (victim.object && victim.is_linked_elsewhere())
    TRY_VOID(offload_brief([&]() -> Result<Void> {
      const Errno found = Node::of_name(parent.fd(), op.loc.name).stat(victim.st);
      return found == Errno::ok ? Result<Void>() : fail(found, name());
    }));
  const bool wants_iatt =
      op.xdata.contains(keys::iatt_in_xattr) || settings.options.background_unlink;
  const bool is_last = victim.object && !victim.is_linked_elsewhere();
  LastNameRemoval removal(*this, is_last ? victim.object : nullptr);
  victim.is_open = victim.inode && victim.inode->open_fds() > 0;
  const bool is_kept = victim.is_open || (victim.object && victim.object->is_held);
  removal_log_.add_if_internal(call, op, lane().now());
  auto act = [&]() -> Result<Void> {
    Node node = Node::of_name(parent.fd(), op.loc.name);
    TRY_VOID(check_victim_of_unlink(op.xdata, node, victim, name()));
    // A link may have been made since.
    if (struct stat now; is_last && node.stat(now) == Errno::ok) victim.st.st_nlink = now.st_nlink;
    // Keep the file open to report its last attributes. A failure only leaves them out.
    if (wants_iatt && S_ISREG(victim.st.st_mode)) node.open_for_xattrs();
    Iatt before = attributes_of(victim.st, victim.gfid);
    if (victim.object && settings.options.ctime) victim.object->times.show_in(node, before);
    const bool has_handle = victim.object && !S_ISDIR(victim.st.st_mode);
    const NameChange change(*brick_, {{victim.gfid, parent.gfid(), op.loc.name}});
    const auto remove_name = [&] { return ::unlinkat(parent.fd(), op.loc.name.c_str(), 0); };
    if (has_handle && !victim.is_linked_elsewhere()) {
      const LastName file{Node::of_name(parent.fd(), op.loc.name), victim.gfid, victim.st, is_kept,
                          salvage::is_repair(call, op.xdata)};
      const Errno removed = brick_->remove_last_name(file, log_, remove_name);
      if (removed != Errno::ok) return fail(removed, name());
    } else if (remove_name() != 0) {
      return fail(last_errno(), name());
    }
    if (!victim.is_linked_elsewhere()) removal.confirm(is_kept);
    Iatt after = before;
    if (after.nlink > 0) --after.nlink;
    if (victim.is_linked_elsewhere() && victim.object) {
      const Node handle = brick_->handle(victim.gfid);
      remove_back_refs(settings, handle, *victim.object, parent.gfid(), op.loc.name);
      // The name is gone, so a failure here only leaves the attributes from before in the reply.
      if (struct stat now; handle.stat(now) == Errno::ok) after = attributes_of(now, victim.gfid);
      const std::uint32_t flags = call.time_flags & time_flags::ctime;
      if (settings.options.ctime && flags)
        victim.object->times.advance_and_flush(handle, flags, call.time);
      if (settings.options.ctime) victim.object->times.show_in(handle, after);
    }
    reply.xdata.set_uint(keys::get_link_count,
                         op.xdata.contains(keys::get_link_count) ? before.nlink : 0);
    if (op.xdata.contains(keys::request_link_count))
      reply.xdata.set_uint(keys::response_link_count, before.nlink);
    if (op.xdata.contains(keys::get_file_block_count))
      reply.xdata.set_uint(keys::get_file_block_count, before.blocks);
    if (op.xdata.contains(keys::iatt_in_xattr)) {
      reply.xdata.set_iatt(keys::iatt_in_xattr, after);
      reply.xdata.set_iatt(keys::poststat, after);
    }
    TRY(reply.postparent, parent.parent_after(call));
    return Void{};
  };
  TRY_VOID(offload_brief(act));
  if (is_last && !victim.is_linked_elsewhere()) {
    if (is_kept) track_unlinked(*victim.inode, *victim.object);
  } else if (victim.object) {
    queue_if_dirty(*victim.inode, *victim.object);
  }
  return reply;
}

/// cost  plain: 7 syscalls (fstat parent, stat, gfid's xattr unless known, rmdir, read and remove
///       the handle, fstat parent)
Result<Rmdir::Reply> Posix::serve(Call& call, Rmdir& op) {
  TRY_VOID(check_entry(op.loc));
  std::lock_guard lock(object_of(*op.loc.parent).names);
  Target parent(*this, op.loc.parent);
  Rmdir::Reply reply;
  Gfid gfid;
  struct stat st{};
  auto look = [&]() -> Result<Void> {
    TRY_VOID(parent.resolve_parent());
    reply.preparent = parent.iatt();
    const Errno found = Node::of_name(parent.fd(), op.loc.name).stat(st);
    if (found != Errno::ok) return fail(found, name());
    if (!S_ISDIR(st.st_mode)) return fail(Errno::notdir, name());
    return Void{};
  };
  TRY_VOID(offload_brief(look));
  if (const Object* known = find_by_ino(st, ino_generation_)) {
    gfid = known->gfid();
  } else {
    Result<Gfid> found =
        offload_brief([&] { return gfid_of_name(parent.fd(), op.loc.name, st, nullptr); });
    // A directory without a gfid has no handle either.
    if (!found && found.error().code != Errno::nodata) return raise(found.error().code);
    if (found) gfid = *found;
  }
  if (op.loc.inode && op.loc.gfid() != gfid)
    return raise(Errno::stale, "the directory of that name does not have the gfid in the request");
  const bool is_recursive = op.xflags != 0;
  const InodePtr inode = gfid.is_null() ? InodePtr{} : inodes().intern(gfid, st.st_mode);
  LastNameRemoval removal(*this, inode ? &object_of(*inode) : nullptr);
  auto act = [&]() -> Result<Void> {
    const NameChange change(*brick_, {{gfid, parent.gfid(), op.loc.name}});
    // The landfill may still hold an earlier directory with this gfid.
    const std::string landfill_name =
        gfid.text() + (is_recursive ? "-" + std::to_string(st.st_ino) : std::string());
    const int outcome = is_recursive ? ::renameat(parent.fd(), op.loc.name.c_str(),
                                                  brick_->landfill(), landfill_name.c_str())
                                     : ::unlinkat(parent.fd(), op.loc.name.c_str(), AT_REMOVEDIR);
    if (outcome != 0) return fail(errno == EEXIST ? Errno::notempty : last_errno(), name());
    removal.confirm();
    if (!gfid.is_null()) {
      const Errno removed = brick_->remove_directory_handle(gfid, parent.gfid(), op.loc.name);
      if (removed != Errno::ok)
        log_.warning(
            "cannot remove the handle of {}: {}; the janitor or the next lookup removes it",
            describe(op.loc), describe(removed));
    }
    TRY(reply.postparent, parent.parent_after(call));
    return Void{};
  };
  TRY_VOID(offload_brief(act));
  if (is_recursive) forget_all();  // everything below the directory is gone too
  return reply;
}

}  // namespace ashlar::posix
