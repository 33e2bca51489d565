// Fops on size and allocation: truncate, fallocate, discard, zerofill and seek.
#include <fcntl.h>
#include <linux/falloc.h>
#include <unistd.h>

#include <algorithm>

#include "xlators/storage/posix/data/data.h"
#include "xlators/storage/posix/fragments/fragment_sync.h"
#include "xlators/storage/posix/posix.h"

namespace ashlar::posix {
namespace {

bool is_range(std::uint64_t offset, std::uint64_t size) {
  return offset <= static_cast<std::uint64_t>(INT64_MAX) &&
         size <= static_cast<std::uint64_t>(INT64_MAX) - offset;
}

/// Runs `change` in the thread pool, and returns the file's attributes before and after it.
template <class F, class Change>
Result<PrePostReply> change_allocation(const Brick& brick, const Call& call, F& op, Target& target,
                                       Change change) {
  const bool is_atomic = op.xdata.contains(keys::write_update_atomic);
  return offload(
      [&]() -> Result<PrePostReply> {
        std::unique_lock<std::mutex> lock;
        if (is_atomic) lock = std::unique_lock(target.object().update);
        TRY_VOID(target.resolve_open());
        PrePostReply reply{.prestat = target.iatt()};
        Errno outcome = check_overwrite(target.node(), op.xdata);
        if (outcome == Errno::ok) outcome = change();
        if (outcome != Errno::ok) return brick.fail(outcome);
        TRY(reply.poststat, target.iatt_after(call));
        return reply;
      },
      call.priority);
}

}  // namespace

/// cost  3 syscalls
Result<Truncate::Reply> Posix::serve(Call& call, Truncate& op) {
  if (!is_range(op.offset, 0)) return raise(Errno::inval);
  TRY(InodePtr inode, inode_of(call, op.loc));
  Target target(*this, std::move(inode));
  return offload_brief([&]() -> Result<PrePostReply> {
    TRY_VOID(target.resolve());
    if (target.is_dir()) return fail(Errno::isdir, name());
    if (!S_ISREG(target.before().st_mode)) return fail(Errno::inval, name());
    PrePostReply reply{.prestat = target.iatt()};
    if (const Errno cut = target.data().truncate(op.offset); cut != Errno::ok)
      return fail(cut, name());
    TRY(reply.poststat, target.iatt_after(call));
    return reply;
  });
}

/// cost  3 syscalls, and those of forget_base() to empty a file
Result<Ftruncate::Reply> Posix::serve(Call& call, Ftruncate& op) {
  if (!op.fd) return raise(Errno::badf);
  if (!is_range(op.offset, 0)) return raise(Errno::inval);
  Target target(*this, op.fd);
  return offload_brief([&]() -> Result<PrePostReply> {
    TRY_VOID(target.resolve_open());
    PrePostReply reply{.prestat = target.iatt()};
    if (op.offset == 0 && reply.prestat.size > 0) {
      const std::lock_guard lock(target.object().update);
      TRY_VOID(forget_base(target.node()));
    }
    if (const Errno cut = target.data().truncate(op.offset); cut != Errno::ok)
      return fail(cut, name());
    TRY(reply.poststat, target.iatt_after(call));
    return reply;
  });
}

/// Runs in the thread pool. cost  3 syscalls
Result<Fallocate::Reply> Posix::serve(Call& call, Fallocate& op) {
  if (!op.fd) return raise(Errno::badf);
  if (!is_range(op.offset, op.size)) return raise(Errno::fbig);
  if ((op.flags & ~std::uint32_t{FALLOC_FL_KEEP_SIZE}) != 0)
    return raise(Errno::opnotsupp,
                 "fallocate supports only the mode KEEP_SIZE; use discard or zerofill");
  Target target(*this, op.fd);
  const bool lacks_space = !check_space(call, op.xdata);
  return change_allocation(*brick_, call, op, target, [&]() -> Errno {
    const bool needs_none =
        (op.flags & FALLOC_FL_KEEP_SIZE) != 0 ||
        op.offset + op.size <= static_cast<std::uint64_t>(target.before().st_size);
    if (lacks_space && !needs_none) return Errno::nospc;
    return target.data().allocate(static_cast<int>(op.flags), op.offset, op.size);
  });
}

/// Runs in the thread pool. cost  3 syscalls
Result<Discard::Reply> Posix::serve(Call& call, Discard& op) {
  if (!op.fd) return raise(Errno::badf);
  if (!is_range(op.offset, op.size)) return raise(Errno::inval);
  Target target(*this, op.fd);
  return change_allocation(*brick_, call, op, target, [&]() -> Errno {
    return target.data().allocate(FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, op.offset, op.size);
  });
}

/// Runs in the thread pool. cost  3 syscalls; without FALLOC_FL_ZERO_RANGE, 1 write for each 64 KiB
Result<Zerofill::Reply> Posix::serve(Call& call, Zerofill& op) {
  if (!op.fd) return raise(Errno::badf);
  if (!is_range(op.offset, op.size)) return raise(Errno::inval);
  Target target(*this, op.fd);
  return change_allocation(*brick_, call, op, target, [&]() -> Errno {
    const Errno outcome = target.data().allocate(FALLOC_FL_ZERO_RANGE, op.offset, op.size);
    // Linux would append the zeros to a file that is open with O_APPEND.
    if (outcome != Errno::opnotsupp || (target.open_flags() & O_APPEND) != 0) return outcome;
    return target.data().write_zeros(op.offset, op.size);
  });
}

/// cost  2 syscalls
Result<Seek::Reply> Posix::serve(Call&, Seek& op) {
  if (!op.fd) return raise(Errno::badf);
  if (op.what != SeekWhat::data && op.what != SeekWhat::hole)
    return raise(Errno::opnotsupp, "seek supports only SEEK_DATA and SEEK_HOLE");
  if (!is_range(op.offset, 0)) return raise(Errno::nxio);  // as lseek(2) of a negative offset
  Target target(*this, op.fd);
  return offload_brief([&]() -> Result<Seek::Reply> {
    TRY_VOID(target.resolve_open());
    const int whence = op.what == SeekWhat::data ? SEEK_DATA : SEEK_HOLE;
    const off_t at = target.data().seek(op.offset, whence);
    if (at < 0) return fail(static_cast<Errno>(-at), name());
    return Seek::Reply{.offset = static_cast<std::uint64_t>(at)};
  });
}

}  // namespace ashlar::posix
