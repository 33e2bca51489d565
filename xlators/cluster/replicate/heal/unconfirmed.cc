// The self-heal daemon's comparison of blocks for which their brick cannot vouch. See
// docs/internals/checksums.md.
#include <fcntl.h>

#include "core/runtime/reached.h"
#include "protocol/block_checksums.h"
#include "xlators/cluster/common/heal/copy_attributes.h"
#include "xlators/cluster/replicate/block_vote.h"
#include "xlators/cluster/replicate/heal/healer.h"
#include "xlators/cluster/replicate/unverified.h"

namespace ashlar::replicate {

/// Locks the whole file, because it restores the file's times.
/// cost  about 8 round trips; 1 for equal replicas if `is_whole_file`. Suspends.
Result<Void> Healer::confirm_range(const Call& caller, const InodePtr& inode, bitrot::Blocks blocks,
                                   bool is_whole_file) {
  const ChildSet present = this->present({});
  if (present.empty()) return group_.raise(Errno::notconn);
  Call call = own_call(caller);
  const FdPtr fd = Fd::anonymous(inode, O_RDWR);
  const Part part{.offset = blocks.first * bitrot::block_bytes,
                  .size = static_cast<std::uint32_t>(blocks.count() * bitrot::block_bytes)};
  if (is_whole_file && suspects(call, fd, group_.all() - group_.arbiters(), part).empty())
    return Void{};
  BrickLock lock = BrickLock::make(group_, inode, Extent::whole(ChangeType::data), call);
  if (!lock_all(lock, present, false)) return group_.raise(Errno::notconn);
  Result<Void> outcome = group_.raise(Errno::notconn);
  with_times_locked(call, inode, present,
                    [&] { outcome = confirm_locked(call, fd, present, blocks, is_whole_file); });
  unlock_all(lock, present);
  return outcome;
}

/// Replicas that need heal differ for another reason, so heal comes first.
Result<Void> Healer::confirm_locked(Call& call, const FdPtr& fd, ChildSet present,
                                    bitrot::Blocks blocks, bool is_whole_file) {
  const InodePtr& inode = fd->inode();
  const Inspection found = look(call, Loc::of(inode), request_lost_by_writes(), present);
  if (!found.is_complete()) return std::unexpected(most_relevant_error(found.answers));
  const ChildSet replicas = present - group_.arbiters();
  if (assess(found.seen, group_.arbiters()).data != replicas || has_unverified(found.seen) ||
      has_dirty(found.witnesses, ChangeType::data))
    return group_.raise(Errno::again, "the file needs heal first");
  Result<BlockVote> vote = group_.raise(Errno::notconn);
  for (const std::size_t child : replicas)
    if (!vote) vote = vote_on_blocks(group_, call, fd, found.seen, child, blocks);
  if (!vote) return std::unexpected(vote.error());
  const bool has_all_voted = vote->voters == group_.all() - group_.arbiters();
  block_checksums::Sums sums;
  for (BlockVote::Block& block : vote->blocks) {
    if (!block.is_confirmed && !has_all_voted)
      return group_.raise(Errno::again, "a replica that could decide is unavailable");
    // No interrupted write explains such a difference, so either side may be the corrupt one.
    const bool is_tie = (is_whole_file || vote->has_unchecked_past) && !block.is_confirmed &&
                        !block.outvoted.empty();
    if (is_tie) block.outvoted = {};
    block.differing = block.outvoted;  // nothing shows which of two verified blocks is right
    sums.push_back(is_tie ? bitrot::bad_sum
                          : block_checksums::of(std::as_bytes(std::span(block.content))));
  }
  for (const std::size_t child : vote->outvoted()) {
    reached("replicate heal: an unconfirmed block is rewritten from another replica");
    TRY_VOID(rewrite_differing(call, fd, child, *vote, **found.answers[child]));
  }
  const auto answers =
      group_.wind_all(vote->voters, call, bitrot::confirmation(inode->gfid(), blocks.first, sums));
  return evaluate_confirmations(answers);
}

/// Adjacent blocks go into one write, so that the death of this client leaves no mixture of two
/// versions. `before` has the times that the replica keeps. Suspends.
Result<Void> Healer::rewrite_differing(Call& call, const FdPtr& fd, std::size_t child,
                                       const BlockVote& vote, const Lookup::Reply& before) {
  const auto rewrite = [&]() -> Result<Void> {
    for (std::size_t i = 0; i < vote.blocks.size(); ++i) {
      const std::uint64_t offset = (vote.first + i) * bitrot::block_bytes;
      std::string run;
      for (; i < vote.blocks.size() && vote.blocks[i].differing.contains(child); ++i) {
        run += vote.blocks[i].content;
        if (vote.blocks[i].outvoted.contains(child))
          TRY_VOID(group_.wind(child, call, bitrot::outvoting(fd->gfid(), vote.first + i)));
      }
      if (run.empty()) continue;
      const Write op{.fd = fd, .offset = offset, .data = Payload(IoBuf::copy_of(run))};
      TRY(const Write::Reply put, group_.wind(child, call, op));
      if (put.written != op.data.size()) return group_.raise(Errno::nospc);
    }
    return Void{};
  };
  const Result<Void> rewritten = rewrite();
  if (restore_after_writes(group_, call, fd->inode(), before, ChildSet::of(child)).empty())
    return group_.raise(Errno::io, "the brick cannot restore the file's times");
  TRY_VOID(rewritten);
  TRY_VOID(group_.wind(child, call, Fsync{.fd = fd}));
  return Void{};
}

}  // namespace ashlar::replicate
