// A reader makes the replicas of its range equal if an interrupted write may have left them
// different, so that no client sees what heal can undo. See docs/internals/replication.md.
#include <fcntl.h>

#include "core/runtime/reached.h"
#include "xlators/cluster/common/heal/copy_attributes.h"
#include "xlators/cluster/replicate/block_vote.h"
#include "xlators/cluster/replicate/heal/healer.h"
#include "xlators/cluster/replicate/unverified.h"

namespace ashlar::replicate {

Result<Void> Healer::settle_range(const Call& caller, const InodePtr& inode, ChildSet rivals,
                                  bitrot::Blocks blocks) {
  const ChildSet present = this->present({});
  Call call = own_call(caller, *inode);
  call.priority = caller.priority;
  const FdPtr fd = Fd::anonymous(inode, O_RDWR);
  const Part part{.offset = blocks.first * bitrot::block_bytes,
                  .size = static_cast<std::uint32_t>(blocks.count() * bitrot::block_bytes)};
  if (present.contains(rivals) && suspects(call, fd, rivals, part).empty()) return Void{};
  locks_.close(*inode, ChangeType::data);
  BrickLock lock = BrickLock::make(group_, inode, Extent::whole(ChangeType::data), call);
  if (present.empty() || !lock_all(lock, present, false)) return group_.raise(Errno::notconn);
  Result<Void> outcome = group_.raise(Errno::notconn);
  with_times_locked(call, inode, present,
                    [&] { outcome = settle_locked(call, fd, present, blocks); });
  unlock_all(lock, present);
  replicas_.forget(*inode);
  return outcome;
}

/// No writer is at work under the lock, so a dirty counter shows an interrupted change.
Result<Void> Healer::settle_locked(Call& call, const FdPtr& fd, ChildSet present,
                                   bitrot::Blocks blocks) {
  const InodePtr& inode = fd->inode();
  Inspection found = look(call, Loc::of(inode), request_lost_by_writes(), present);
  // Heal cannot choose between the replicas either until these bricks answer, or are verified.
  if (!found.is_complete() || has_unverified(found.seen)) return Void{};
  const Readable readable = assess(found.seen, group_.arbiters());
  if (readable.rivals.empty()) return Void{};
  TRY_VOID(blame_absent(call, inode, ChangeType::data, found.witnesses, {}));
  Result<BlockVote> vote = group_.raise(Errno::notconn);
  for (const std::size_t child : readable.data)
    if (!vote) vote = vote_on_blocks(group_, call, fd, found.seen, child, blocks);
  if (!vote) return std::unexpected(vote.error());
  for (const std::size_t child : vote->differing()) {
    reached("replicate: a reader settles an interrupted write");
    TRY_VOID(rewrite_differing(call, fd, child, *vote, **found.answers[child]));
  }
  return Void{};
}

}  // namespace ashlar::replicate
