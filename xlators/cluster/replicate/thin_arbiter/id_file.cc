// Finds, locks, reads and changes the id file on a thin arbiter.
#include "xlators/cluster/replicate/thin_arbiter/id_file.h"

#include <fcntl.h>

#include <cstddef>
#include <tuple>

#include "core/keys.h"
#include "protocol/fops/gone.h"

namespace ashlar::replicate {

Call IdFile::call() const { return {.pid = pids::self_heal, .lk_owner = owner_}; }

Result<Void> IdFile::find() {
  if (inode_) return Void{};
  Call own = call();
  Lookup look{.loc = Loc::of(link_.inodes().root(), name_)};
  const Result<Lookup::Reply> found = link_.fop(own, look);
  is_missing_ = !found && is_gone(found);
  if (is_missing_)
    return fail(Errno::noent, link_.name(),
                "it is new, and cannot know which brick is stale; start or replace any brick that "
                "is down, and let heal finish");
  if (!found) return std::unexpected(found.error());
  inode_ = link_.inodes().intern(found->stat);
  return Void{};
}

Result<Void> IdFile::create() {
  Call own = call();
  Create request{.loc = Loc::of(link_.inodes().root(), name_),
                 .flags = O_RDWR | O_CREAT | O_EXCL,
                 .mode = 0664};
  request.xdata.set_gfid(keys::gfid_req, link_.lane().new_gfid());
  if (const auto made = link_.fop(own, request); !made && made.error() != Errno::exist)
    return std::unexpected(made.error());
  return find();
}

Result<Void> IdFile::send_lock(const Lock& lock, LockCmd command, Flock::Type type) {
  if (!inode_) return fail(Errno::notconn, link_.name());
  Call own = call();
  Inodelk request{
      .loc = Loc::of(inode_),
      .volume = lock.domain,
      .cmd = command,
      .flock = {
          .type = type, .start = lock.byte, .len = lock.byte == 0 ? 0 : 1, .lk_owner = owner_}};
  TRY_VOID(link_.fop(own, request));
  return Void{};
}

Result<Void> IdFile::lock(const Lock& lock, LockCmd command) {
  return send_lock(lock, command, Flock::write);
}

void IdFile::unlock(const Lock& lock) {
  std::ignore = send_lock(lock, LockCmd::setlk, Flock::unlock);
}

Result<Witness> IdFile::add(std::size_t child, const Counter& amount) {
  if (!inode_) return fail(Errno::notconn, link_.name());
  Call own = call();
  Xattrop request{.loc = Loc::of(inode_)};
  // The thin arbiter compares the counters that the request names, so it must name both.
  for (std::size_t one = 0; one < names_.pending.size(); ++one)
    names_.set_pending(request.dict, one, one == child ? amount : Counter());
  TRY(const Xattrop::Reply reply, link_.fop(own, request));
  return Witness::read(names_, reply.dict);
}

}  // namespace ashlar::replicate
