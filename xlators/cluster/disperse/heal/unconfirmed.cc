// The self-heal daemon's comparison of blocks for which their brick cannot vouch. See
// docs/internals/checksums.md.
#include <fcntl.h>

#include <algorithm>

#include "protocol/block_checksums.h"
#include "xlators/cluster/disperse/compare.h"
#include "xlators/cluster/disperse/heal/healer.h"

namespace ashlar::disperse {

/// Taking the lock undoes interrupted writes, so only corruption makes the members disagree.
/// cost  4 round trips, and more if the fragments differ. Suspends.
Result<Void> Healer::confirm_range(const Call& caller, const InodePtr& inode, bitrot::Blocks blocks,
                                   bool) {
  Shield shield;
  Call call = own_call(caller);
  HeldLock held(group_, inode, {}, call);
  TRY_VOID(held.begin(false));
  const bool can_compare = held.members().size() > group_.needed() &&
                           held.members() == held.locked() && group_.unverified().empty();
  const Result<Void> done = can_compare ? confirm_locked(call, held, blocks)
                                        : group_.raise(Errno::again, "the file needs heal first");
  held.end();
  return done;
}

Result<Void> Healer::confirm_locked(Call& call, HeldLock& held, bitrot::Blocks blocks) {
  const Gfid& gfid = held.inode()->gfid();
  const ChildSet members = held.members();
  const auto tell_bricks = [&](const auto& sums_of) {
    return evaluate_confirmations(group_.ask_all<Ipc>(members, [&](std::size_t child) {
      return group_.wind(child, call, bitrot::confirmation(gfid, blocks.first, sums_of(child)));
    }));
  };
  const std::uint64_t offset = blocks.first * bitrot::block_bytes;
  const std::uint64_t end =
      std::min(group_.fragment_bytes(held.size()), blocks.end * bitrot::block_bytes);
  if (offset >= end) return tell_bricks([](std::size_t) { return block_checksums::Sums(); });
  const Result<Comparison> compared = compare_fragments(
      group_, call, Fd::anonymous(held.inode(), O_RDWR), members, offset, end - offset);
  if (!compared && compared.error() != Errno::inval) return std::unexpected(compared.error());
  if (!compared && blocks.count() > 1) {
    const std::uint64_t middle = blocks.first + blocks.count() / 2;
    TRY_VOID(confirm_locked(call, held, {blocks.first, middle}));
    return confirm_locked(call, held, {middle, blocks.end});
  }
  if (!compared && members != group_.all())
    return group_.raise(Errno::again, "a fragment that could decide is unavailable");
  if (!compared)
    return tell_bricks([](std::size_t) { return block_checksums::Sums{bitrot::bad_sum}; });
  for (std::size_t child = 0; child < compared->outvoted.size(); ++child)
    for (const std::uint64_t block : compared->outvoted[child])
      TRY_VOID(group_.wind(child, call, bitrot::outvoting(gfid, block)));
  TRY_VOID(correct_range(call, held, offset, *compared));
  return tell_bricks([&](std::size_t child) {
    return block_checksums::of_blocks(compared->fragments[child].bytes());
  });
}

}  // namespace ashlar::disperse
