// The fops that manage a file's space: fallocate, discard, zerofill and seek.
#include <fcntl.h>
#include <linux/falloc.h>

#include <mutex>

#include "protocol/encoding/zeros.h"
#include "xlators/cluster/disperse/agreement.h"
#include "xlators/cluster/disperse/disperse.h"

namespace ashlar::disperse {
namespace {

constexpr std::uint64_t zeros_at_a_time = 1 << 20;

}  // namespace

/// cost  2 round trips under a held lock. Suspends. errors  opnotsupp: modes other than KEEP_SIZE
Result<Fallocate::Reply> Disperse::fop(Call& call, Fallocate& op) {
  if (!op.fd) return raise(Errno::badf);
  if ((op.flags & ~std::uint32_t{FALLOC_FL_KEEP_SIZE}) != 0)
    return raise(Errno::opnotsupp,
                 "dispersed volumes support no fallocate flag other than KEEP_SIZE");
  if (op.size == 0 || op.offset > Extent::infinity - op.size) return raise(Errno::inval);
  const FdPtr fd = op.fd;
  const InodePtr inode = fd->inode();
  Shield shield;
  TRY(HeldLockPtr acquired, locks_.acquire(inode, fd, call, true));
  const LockRef held(locks_, std::move(acquired));
  const Turn turn(good_bricks_.state(*inode).bytes, Extent::whole(ChangeType::data));
  std::lock_guard one_at_a_time(held->writing);
  return allocate(call, *held, op);
}

/// The caller holds `held.writing`. Suspends.
Result<PrePostReply> Disperse::allocate(Call& call, HeldLock& held, const Fallocate& op) {
  const FdPtr fd = op.fd;
  TRY_VOID(io_.truncate_stale_tail(call, held, fd));
  const std::uint64_t before = held.size(), end = op.offset + op.size;
  const bool keeps_size = (op.flags & FALLOC_FL_KEEP_SIZE) != 0;
  const std::uint64_t after = keeps_size ? before : std::max(before, end);
  Fallocate part = op;
  part.offset = group_.in_fragment(group_.align_down(op.offset));
  part.size = group_.in_fragment(group_.align_up(end)) - part.offset;
  Answers<Fallocate> answers = group_.wind_all(held.members(), call, part);
  const ChildSet done = succeeded(answers);
  if (!group_.is_quorum(done)) {
    // Some fragments may be longer now.
    if (!done.empty()) (void)io_.cut(call, held, fd, before);
    return std::unexpected(group_.relevant_error(answers));
  }
  TRY_VOID(held.confirm(done, ChangeType::data));
  if (after != before)
    TRY_VOID(io_.write(call, held, fd, {.offset = after, .data = {}, .size = after}));
  Fallocate::Reply reply = std::move(**answers[agreeing(answers, done).front()]);
  group_.show_size(reply.prestat, before);
  group_.show_size(reply.poststat, after);
  return reply;
}

/// The caller holds `held.writing`. cost  1 round trip for each MiB. Suspends.
Result<PrePostReply> Disperse::write_zeros(Call& call, HeldLock& held, const FdPtr& fd,
                                           std::uint64_t begin, std::uint64_t end) {
  const std::uint64_t most = group_.align_up(std::min(zeros_at_a_time, end - begin));
  const IoBuf zeros = zero_filled(most);
  PrePostReply reply;
  for (std::uint64_t at = begin; at < end;) {
    // Stop at a stripe boundary, so that no stripe is written twice.
    const std::uint64_t stop = std::min(end, group_.align_down(at + most));
    const std::uint64_t next = stop > at ? stop : std::min(end, at + most);
    TRY(reply, io_.write(call, held, fd,
                         {.offset = at,
                          .data = Payload(zeros.slice(0, next - at)),
                          .size = std::max(held.size(), next)}));
    at = next;
  }
  return reply;
}

/// As write_zeros() within the file, but skips the holes after the first MiB, which it writes in
/// any case to change the times. cost  as write_zeros(), and 2 round trips for each hole. Suspends.
Result<PrePostReply> Disperse::clear_data(Call& call, HeldLock& held, const FdPtr& fd,
                                          std::uint64_t begin, std::uint64_t end) {
  const auto find = [&](SeekWhat what, std::uint64_t offset) -> Result<std::uint64_t> {
    if (offset >= end) return end;
    const Result<Seek::Reply> found = seek(call, held, {.fd = fd, .offset = offset, .what = what});
    if (!found && found.error() != Errno::nxio) return std::unexpected(found.error());
    return found ? std::min(found->offset, end) : end;
  };
  PrePostReply reply;
  for (std::uint64_t stop = std::min(end, group_.align_up(begin + zeros_at_a_time)); begin < end;) {
    TRY(reply, write_zeros(call, held, fd, begin, stop));
    TRY(begin, find(SeekWhat::data, stop));
    TRY(stop, find(SeekWhat::hole, begin + group_.stripe_bytes()));
  }
  return reply;
}

/// Writes zeros first, because a hole on only some bricks would not decode to zeros. Then frees the
/// space.
/// cost  1 round trip for each MiB of data, and 1. Suspends.
Result<Discard::Reply> Disperse::fop(Call& call, Discard& op) {
  if (!op.fd) return raise(Errno::badf);
  if (op.size == 0 || op.offset > Extent::infinity - op.size) return raise(Errno::inval);
  const FdPtr fd = op.fd;
  const InodePtr inode = fd->inode();
  Shield shield;
  TRY(HeldLockPtr acquired, locks_.acquire(inode, fd, call, true));
  const LockRef held(locks_, std::move(acquired));
  const Turn turn(good_bricks_.state(*inode).bytes, Extent::whole(ChangeType::data));
  std::lock_guard one_at_a_time(held->writing);
  const std::uint64_t size = held->size();
  const std::uint64_t end = std::min(op.offset + op.size, size);
  PrePostReply reply;
  if (op.offset < end) {
    TRY(reply, clear_data(call, *held, fd, op.offset, end));
  } else {
    TRY(const StatReply now, attributes_locked(*held, fd));
    return PrePostReply{.prestat = now.stat, .poststat = now.stat};
  }
  const std::uint64_t first = group_.align_up(op.offset);
  const std::uint64_t last = end == size ? group_.align_up(end) : group_.align_down(end);
  if (first < last) {
    Discard part = op;
    part.offset = group_.in_fragment(first);
    part.size = group_.in_fragment(last - first);
    // The range holds zeros in any case, so a brick that cannot free the space may keep it.
    (void)group_.wind_all(held->members(), call, part);
  }
  group_.show_size(reply.prestat, size);
  group_.show_size(reply.poststat, size);
  return reply;
}

/// A long range is allocated first, so that one that cannot fit fails before zeros fill the bricks.
/// cost  1 round trip for each MiB of data, and 2 for a long range. Suspends.
Result<Zerofill::Reply> Disperse::fop(Call& call, Zerofill& op) {
  if (!op.fd) return raise(Errno::badf);
  if (op.size == 0 || op.offset > Extent::infinity - op.size) return raise(Errno::inval);
  const FdPtr fd = op.fd;
  const InodePtr inode = fd->inode();
  Shield shield;
  TRY(HeldLockPtr acquired, locks_.acquire(inode, fd, call, true));
  const LockRef held(locks_, std::move(acquired));
  const Turn turn(good_bricks_.state(*inode).bytes, Extent::whole(ChangeType::data));
  std::lock_guard one_at_a_time(held->writing);
  const std::uint64_t before = held->size();
  bool is_allocated = false;
  if (op.size > zeros_at_a_time) {
    const auto allocated = allocate(call, *held, {.fd = fd, .offset = op.offset, .size = op.size});
    if (!allocated && allocated.error() != Errno::opnotsupp)
      return std::unexpected(allocated.error());
    is_allocated = allocated.has_value();
  }
  const std::uint64_t end = op.offset + op.size;
  TRY(PrePostReply reply, is_allocated ? clear_data(call, *held, fd, op.offset, end)
                                       : write_zeros(call, *held, fd, op.offset, end));
  group_.show_size(reply.prestat, before);
  group_.show_size(reply.poststat, held->size());
  return reply;
}

/// A range is a hole only if it is one in all fragments. A fragment can be all zeros where the file
/// is not, and a file system that compresses stores that as a hole.
/// cost  1 round trip under a held lock; more to find a hole if the fragments differ. Suspends.
/// errors  nxio: behind the end of the file, or there is no more data
Result<Seek::Reply> Disperse::fop(Call& call, Seek& op) {
  if (!op.fd) return raise(Errno::badf);
  const FdPtr fd = op.fd;
  const InodePtr inode = fd->inode();
  TRY(HeldLockPtr acquired, locks_.acquire_for_reading(inode, fd, call));
  const LockRef held(locks_, std::move(acquired));
  return seek(call, *held, op);
}

Result<Seek::Reply> Disperse::seek(Call& call, const HeldLock& held, const Seek& op) {
  if (op.offset >= held.size()) return raise(Errno::nxio);
  Seek part = op;
  part.offset = group_.in_fragment(group_.align_down(op.offset));
  const std::uint64_t end = group_.fragment_bytes(held.size());
  for (bool is_found = false; !is_found;) {
    Answers<Seek> answers = group_.wind_all(held.members(), call, part);
    // ENXIO describes only one fragment, so it must not become the error of the whole call.
    for (const std::size_t child : failed_with(answers, Errno::nxio))
      answers[child].emplace(Seek::Reply{.offset = end});
    if (!group_.is_enough(succeeded(answers)))
      return std::unexpected(group_.relevant_error(answers));
    std::uint64_t lowest = end, highest = part.offset;
    for (const std::size_t child : succeeded(answers)) {
      lowest = std::min(lowest, (*answers[child])->offset);
      highest = std::max(highest, (*answers[child])->offset);
    }
    is_found =
        op.what == SeekWhat::data || highest == part.offset || lowest == highest || highest >= end;
    part.offset = op.what == SeekWhat::data ? lowest : highest;
  }
  const std::uint64_t found = part.offset * group_.needed();
  if (op.what == SeekWhat::data && found >= held.size()) return raise(Errno::nxio);
  return Seek::Reply{.offset = std::clamp(found, op.offset, held.size())};
}

}  // namespace ashlar::disperse
