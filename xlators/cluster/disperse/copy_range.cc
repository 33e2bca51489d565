// copy_file_range: a fragment depends only on its own stripes, so each brick copies the range
// within its own fragments (docs/internals/clones.md).
#include <mutex>

#include "protocol/disperse/write_state.h"
#include "xlators/cluster/common/clone_support.h"
#include "xlators/cluster/disperse/agreement.h"
#include "xlators/cluster/disperse/disperse.h"

namespace ashlar::disperse {
namespace {

/// Whether every brick has a current fragment that it can read.
bool is_on_all_bricks(const HeldLock& held) {
  return held.is_complete() && held.has_atomic_writes() && held.unreadable().empty();
}

/// The bytes of the file that a request copies. A range that stops before the end of the source
/// ends at a block of the fragments, so that the next request can share extents too.
std::uint64_t copied_bytes(const Group& group, const CopyFileRange& op, std::uint64_t source_size) {
  const std::uint64_t rest = source_size - op.off_in;
  return op.size >= rest ? rest
                         : op.size - op.size % (clones::block_bytes_in(op.xdata) * group.needed());
}

/// Appends the range to the fragments of the destination. Returns one fragment's reply.
/// errors  the bricks', if too few have copied it
/// cost    1 round trip. Suspends.
Result<CopyFileRange::Reply> copy_fragments(Group& group, Call& call, CopyFileRange op,
                                            HeldLock& destination, std::uint64_t bytes) {
  op.off_in = group.in_fragment(op.off_in);
  op.off_out = group.in_fragment(op.off_out);
  op.size = static_cast<std::uint32_t>(group.fragment_bytes(bytes));
  op.xdata.set_int(clones::locked_key, 1);
  Answers<CopyFileRange> answers = group.wind_all(destination.members(), call, op);
  group.log_disk_errors("a copy", op.to->gfid(), answers);
  const ChildSet done = succeeded(answers).where(
      [&](std::size_t child) { return (*answers[child])->copied == op.size; });
  if (!group.is_quorum(done)) {
    if (failed(answers).empty())
      return group.raise(Errno::io, "fragments of the source are too short");
    return std::unexpected(group.relevant_error(answers));
  }
  TRY_VOID(destination.confirm(done, ChangeType::data));
  return std::move(**answers[agreeing(answers, done).front()]);
}

}  // namespace

/// errors  xdev: an offset is not a multiple of the stripe, the range begins within the
///         destination, a brick is down or too old, or a file needs heal or migrates · as a write
/// cost    4 round trips under held locks, and 1 for each lock. Suspends.
Result<CopyFileRange::Reply> Disperse::fop(Call& call, CopyFileRange& op) {
  CopyFileRange copy = op;
  TRY_VOID(clones::admit(*this, call, copy));
  const auto is_aligned = [&](std::uint64_t unit) {
    return copy.off_in % unit == 0 && copy.off_out % unit == 0;
  };
  if (!is_aligned(group_.stripe_bytes()) || group_.up() != group_.all()) return raise(Errno::xdev);
  if (!is_aligned(clones::block_bytes_in(copy.xdata) * group_.needed()))
    clones::expect_copying(copy);
  const Shield shield;
  // All clients lock in the order of the gfids, so that opposite copies do not deadlock.
  const bool is_source_first = copy.from->gfid() < copy.to->gfid();
  const FdPtr first_fd = is_source_first ? copy.from : copy.to;
  const FdPtr second_fd = is_source_first ? copy.to : copy.from;
  TRY(HeldLockPtr acquired, locks_.acquire(first_fd->inode(), first_fd, call, !is_source_first));
  const LockRef first(locks_, std::move(acquired));
  TRY(acquired, locks_.acquire(second_fd->inode(), second_fd, call, is_source_first));
  const LockRef second(locks_, std::move(acquired));
  const auto take_turn = [&](const FdPtr& fd) {
    Extent whole = Extent::whole(ChangeType::data);
    whole.is_shared = fd == copy.from;
    return Turn(good_bricks_.state(*fd->inode()).bytes, std::move(whole));
  };
  const Turn first_turn = take_turn(first_fd), second_turn = take_turn(second_fd);
  // On the source this keeps out a sync, whose failure would discard data during the copy.
  const std::lock_guard first_alone(first->writing), second_alone(second->writing);
  Call locked = for_locked_copy(group_, call);
  return leave_damage_to_caller(group_,
                                copy_locked(locked, copy, is_source_first ? *first : *second,
                                            is_source_first ? *second : *first));
}

/// The fragments grow first, and an empty atomic write then sets the version and the size. Until
/// then the new data is a stale tail, so no undo log is needed. Suspends.
Result<CopyFileRange::Reply> Disperse::copy_locked(Call& call, const CopyFileRange& op,
                                                   const HeldLock& source, HeldLock& destination) {
  const std::uint64_t before = destination.size();
  if (op.off_out < before) return raise(Errno::xdev);
  TRY(const StatReply from, attributes_locked(source, op.from));
  TRY(const StatReply to, attributes_locked(destination, op.to));
  if (!is_on_all_bricks(source) || !is_on_all_bricks(destination) || source.has_found_dirty() ||
      !group_.unverified().empty() || clones::may_migrate(from.stat.mode | to.stat.mode))
    return raise(Errno::xdev);
  CopyFileRange::Reply reply{.stat = from.stat, .prestat = to.stat, .poststat = to.stat};
  if (op.off_in >= source.size() || op.size == 0) return reply;
  const std::uint64_t bytes = copied_bytes(group_, op, source.size()), after = op.off_out + bytes;
  if (bytes == 0) return raise(Errno::xdev);
  TRY_VOID(io_.truncate_stale_tail(call, destination, op.to));
  const Result<CopyFileRange::Reply> copied = copy_fragments(group_, call, op, destination, bytes);
  const Result<PrePostReply> grown =
      copied ? io_.write(call, destination, op.to, {.offset = after, .data = {}, .size = after})
             : std::unexpected(copied.error());
  if (!grown) {
    destination.set_stale_tail();
    // After a failed write, the next lock holder decides which size the file has.
    if (copied || !io_.truncate_stale_tail(call, destination, op.to))
      destination.leave_in_doubt(ChangeType::data);
    return std::unexpected(grown.error());
  }
  // The copy stands, and the next fsync reports a disk error.
  if (group_.fragment_bytes(bytes) > checksummed_copy_bytes_max)
    (void)destination.sync_internally();
  reply.copied = static_cast<std::uint32_t>(bytes);
  reply.stat = copied->stat;
  reply.poststat = grown->poststat;
  group_.show_size(reply.stat, source.size());
  group_.show_size(reply.poststat, after);
  return reply;
}

}  // namespace ashlar::disperse
