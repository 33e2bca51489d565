// Moves an object without a gfid out of the volume; see protocol/cluster/stray_objects.h.
#include <fcntl.h>
#include <unistd.h>

#include <cstdio>

#include "protocol/cluster/stray_objects.h"
#include "xlators/storage/posix/posix.h"

namespace ashlar::posix {
namespace {

/// Moves the entry to lost+found/ID/NAME, which no other object can have.
Errno move_to_lost_found(const Brick& brick, int from, const std::string& name,
                         const std::string& id) {
  if (::mkdirat(brick.private_dir(), strays::directory, 0700) != 0 && errno != EEXIST)
    return last_errno();
  const std::string home = fmt::format("{}/{}", strays::directory, id);
  if (::mkdirat(brick.private_dir(), home.c_str(), 0700) != 0) return last_errno();
  if (::renameat(from, name.c_str(), brick.private_dir(), (home + '/' + name).c_str()) == 0)
    return Errno::ok;
  const Errno code = last_errno();
  ::unlinkat(brick.private_dir(), home.c_str(), AT_REMOVEDIR);  // an empty directory does no harm
  return code;
}

}  // namespace

Result<Ipc::Reply> Posix::set_stray_aside(const Call& call, const Ipc& op) {
  const std::optional<Gfid> parent_gfid = op.xdata.get_gfid(strays::parent_key);
  if (!call.is_internal()) return raise(Errno::perm, "only self-heal may move an object aside");
  if (!parent_gfid || parent_gfid->is_null())
    return raise(Errno::inval, "the request names no parent");
  const Loc place =
      Loc::of(inodes().intern(*parent_gfid), op.xdata.get_bytes(strays::name_key).value_or(""));
  TRY_VOID(check_entry(place));
  const std::optional<Gfid> gfid = op.xdata.get_gfid(strays::gfid_key);
  const std::string id = lane().new_gfid().text();
  // An object is without a gfid while it is being created, too.
  const BusyNames::Lock name_lock(busy_names_, place);
  const std::lock_guard lock(object_of(*place.parent).names);
  if (const InodePtr known = gfid ? inodes().find(*gfid) : InodePtr()) {
    fds_.drop(object_of(*known));
    forget_ino(object_of(*known));
  }
  Target parent(*this, place.parent);
  const auto work = [&]() -> Result<Void> {
    TRY_VOID(parent.resolve_parent());
    const Node node = Node::of_name(parent.fd(), place.name);
    struct stat st{}, handle{};
    if (const Errno found = node.stat(st); found != Errno::ok) return fail(found, name());
    const Result<Gfid> own = read_gfid(node);
    if (own || own.error() != Errno::nodata)
      return fail(own ? Errno::exist : own.error().code, name());
    if (gfid && brick_->handle(*gfid).stat(handle) == Errno::ok && handle.st_ino == st.st_ino)
      if (const Errno removed = brick_->remove_handle(*gfid); removed != Errno::ok)
        return fail(removed, name());
    const bool is_dir = S_ISDIR(st.st_mode), has_data = S_ISREG(st.st_mode) && st.st_size > 0;
    if (!has_data && ::unlinkat(parent.fd(), place.name.c_str(), is_dir ? AT_REMOVEDIR : 0) == 0)
      return Void{};
    if (const Errno moved = move_to_lost_found(*brick_, parent.fd(), place.name, id);
        moved != Errno::ok)
      return fail(moved, name());
    log_.warning(
        "{} had no gfid, and was moved to {}/.glusterfs/{}/{}; delete it there unless you need it",
        describe(place), brick_->path(), strays::directory, id);
    return Void{};
  };
  TRY_VOID(offload_brief(work));
  ++brick_->repairs();
  return Ipc::Reply{};
}

}  // namespace ashlar::posix
