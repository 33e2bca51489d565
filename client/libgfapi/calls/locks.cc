// The calls for byte-range locks and leases.
#include <fcntl.h>

#include <cstring>

#include "client/libgfapi/calls/attributes.h"
#include "client/libgfapi/calls/objects.h"
#include "xlators/mount/front/posix_forms.h"

namespace ashlar::gfapi {
namespace {

/// Longer lock owners are hashed, because the owner shares the fixed space of the RPC credential
/// with the caller's groups.
constexpr std::size_t owner_bytes_max = 16;

std::uint64_t hash_of(std::string_view bytes, std::uint64_t seed) {
  std::uint64_t hash = seed;  // FNV-1a
  for (const char byte : bytes) hash = (hash ^ static_cast<unsigned char>(byte)) * 0x100000001b3ull;
  return hash;
}

LkOwner owner_of(std::string_view bytes) {
  LkOwner owner;
  if (bytes.size() <= owner_bytes_max) {
    owner.size = static_cast<std::uint8_t>(bytes.size());
    std::memcpy(owner.bytes.data(), bytes.data(), bytes.size());
    return owner;
  }
  const std::uint64_t parts[2] = {hash_of(bytes, 0xcbf29ce484222325ull),
                                  hash_of(bytes, 0x84222325cbf29ce4ull)};
  owner.size = sizeof parts;
  std::memcpy(owner.bytes.data(), parts, sizeof parts);
  return owner;
}

/// Converts the start of a lock to an absolute offset, as the protocol requires.
Result<std::int64_t> start_of(Request& request, const glfs_fd& file, const FdPtr& fd,
                              const struct flock& lock) {
  switch (lock.l_whence) {
    case SEEK_SET:
      return lock.l_start;
    case SEEK_CUR:
      return file.offset + lock.l_start;
    case SEEK_END: {
      TRY(const Iatt stat, attributes_of(request, fd));
      return static_cast<std::int64_t>(stat.size) + lock.l_start;
    }
    default:
      return fail(Errno::inval);
  }
}

/// Waits for the lock without a time limit, and repeats the request after a graph switch. The
/// caller must not hold an fd or an inode, because the wait can outlast their graph.
Result<Void> wait_for_lock(Request& request, const glfs_fd& file, const Lk& wanted) {
  for (;;) {
    TRY(FdPtr fd, request.use(file));
    Result<Lk::Reply> reply = fail(Errno::canceled);
    std::list<WaitingLock>& waiting = request.volume().waiting_locks;
    const auto place = waiting.emplace(waiting.end());
    Nursery nursery;
    Call own = request.call();
    Lk op = wanted;
    op.fd = fd;
    place->fiber = &nursery.spawn([&] { reply = request.send_as(own, op); });
    nursery.join();
    const bool moved = place->moved;
    waiting.erase(place);
    if (!moved && !reply) return std::unexpected(reply.error());
    if (!moved) return Void{};
    if (reply) {
      // The old graph granted the lock after the wait had moved to the new one.
      op.cmd = LockCmd::setlk;
      op.flock.type = Flock::unlock;
      (void)request.send_as(own, op);  // on failure the brick drops the lock at disconnect
    }
    // A request that waits has given up its owner's locks on the range.
    Flock given_up = wanted.flock;
    given_up.type = Flock::unlock;
    request.volume().record_lock(given_up, file, fd->gfid(), false);
    fd = {};
    op.fd = {};
    request.change_graph();
  }
}

Result<Void> lock_range(Request& request, const glfs_fd& file, int command, struct flock& lock,
                        bool is_mandatory) {
  TRY(FdPtr fd, request.use(file));
  const Gfid gfid = fd->gfid();
  TRY(Flock range, front::to_flock(lock, static_cast<std::uint32_t>(request.call().pid)));
  TRY(range.start, start_of(request, file, fd, lock));
  range.lk_owner = request.call().lk_owner;
  Lk op{.fd = std::move(fd), .cmd = LockCmd::setlk, .flock = range};
  if (is_mandatory) op.xdata.set_uint(keys::lock_mode, GLFS_LK_MANDATORY);
  if (command == F_GETLK || command == F_GETLK64) {
    op.cmd = LockCmd::getlk;
    TRY(const Lk::Reply reply, request.send(op));
    lock = front::to_posix(reply.flock);
    return Void{};
  }
  if (const front::LockRecords* held = request.volume().locks_of(gfid))
    TRY_VOID(held->check_room_for(front::LockRecord::of(range, 0)));
  const auto record = [&] { request.volume().record_lock(range, file, gfid, is_mandatory); };
  const bool waits = command == F_SETLKW || command == F_SETLKW64;
  if (waits && range.type != Flock::unlock) {
    op.cmd = LockCmd::setlkw;
    op.fd = {};
    TRY_VOID(wait_for_lock(request, file, op));
    record();
    return Void{};
  }
  if (!waits && command != F_SETLK && command != F_SETLK64) return fail(Errno::inval);
  return request.volume().lock_requests.run([&]() -> Result<Void> {
    // A released lock must not be reclaimed, even if the bricks never receive this request.
    if (range.type == Flock::unlock) record();
    TRY_VOID(request.send(op));
    if (range.type != Flock::unlock) record();
    return Void{};
  });
}

int lock_file(glfs_fd_t* given, int command, struct flock* lock, bool is_mandatory) {
  if (!lock) return failed(EINVAL);
  const FileUse file(given);
  if (!file) return failed(EBADF);
  return status_of(file->instance->serve(
      [&](Request& request) { return lock_range(request, *file, command, *lock, is_mandatory); },
      Caller::with_open_file()));
}

/// Whether a file that is open with `flags` may take the lease. GLFS_GET_LEASE is always allowed.
bool suits(const glfs_lease_t& asked, int flags) {
  const int access = flags & O_ACCMODE;
  if (asked.cmd == GLFS_GET_LEASE) return true;
  return asked.lease_type == GLFS_RD_LEASE ? access != O_WRONLY : access != O_RDONLY;
}

/// errors  inval: a null id or an unknown type · nosys: features.leases is off · perm: other owners
///         use the file or hold a lease
Result<Void> lease(Request& request, const InodePtr& inode, glfs_lease_t& asked) {
  LeaseData data{.cmd = static_cast<std::uint32_t>(asked.cmd),
                 .lease_type = static_cast<std::uint32_t>(asked.lease_type),
                 .lease_flags = asked.lease_flags};
  std::memcpy(data.lease_id.data(), asked.lease_id, data.lease_id.size());
  if (data.lease_id == decltype(data.lease_id){}) return fail(Errno::inval);
  Lease op{.loc = Loc::of(inode), .lease = data};
  TRY(const Lease::Reply reply, request.send(op));
  if (data.cmd == lease_cmd::set) request.volume().has_leases = true;
  request.volume().held_leases.record(inode->gfid(), data);
  asked.lease_type = static_cast<glfs_lease_types_t>(reply.lease.lease_type);
  return Void{};
}

}  // namespace
}  // namespace ashlar::gfapi

using namespace ashlar;
using namespace ashlar::gfapi;

extern "C" {

int glfs_posix_lock(glfs_fd_t* fd, int cmd, struct flock* flock) noexcept {
  return lock_file(fd, cmd, flock, false);
}
int glfs_file_lock(glfs_fd_t* fd, int cmd, struct flock* flock, glfs_lock_mode_t lk_mode) noexcept {
  return lock_file(fd, cmd, flock, lk_mode == GLFS_LK_MANDATORY);
}

int glfs_fd_set_lkowner(glfs_fd_t* fd, void* data, int len) noexcept {
  const FileUse file(fd);
  if (!file) return failed(EBADF);
  if (!data || len <= 0 || len > GFAPI_MAX_LOCK_OWNER_LEN) return failed(EINVAL);
  const LkOwner owner = owner_of({static_cast<const char*>(data), static_cast<std::size_t>(len)});
  return status_of(serve_file(fd, [&](Request&, const FdPtr&) -> Result<Void> {
    file->lock_owner = owner;
    return Void{};
  }));
}

/// The callback is never invoked, as in GlusterFS. Recalls are delivered through
/// glfs_upcall_register() or glfs_h_poll_upcall().
int glfs_lease(glfs_fd_t* fd, glfs_lease_t* asked, glfs_recall_cbk, void*) noexcept {
  if (!asked) return failed(EINVAL);
  return status_of(serve_file(fd, [&](Request& request, const FdPtr& open) -> Result<Void> {
    if (!suits(*asked, open->flags())) return fail(Errno::inval);
    return lease(request, open->inode(), *asked);
  }));
}
int glfs_h_lease(glfs_t* fs, glfs_object_t* object, glfs_lease_t* asked) noexcept {
  if (!asked) return failed(EINVAL);
  return status_of(serve_object(fs, object, [&](Request& request, const Iatt& target) {
    return lease(request, request.inode(target.gfid, target.type()), *asked);
  }));
}

}  // extern "C"
