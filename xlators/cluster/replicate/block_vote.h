// Decides the content of blocks for which a brick cannot vouch. See docs/internals/checksums.md.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "protocol/bitrot.h"
#include "xlators/cluster/replicate/good_replicas.h"

namespace ashlar::replicate {

/// The result of comparing whole blocks of the replicas.
struct BlockVote {
  struct Block {
    std::string content;
    ChildSet differing;  ///< The good replicas that have another content.
    ChildSet outvoted;   ///< Those of them whose content no checksum vouches for.
    /// A checksum or a second replica vouches for the content.
    bool is_confirmed = false;
  };
  std::uint64_t first = 0;  ///< The number of the first block.
  std::vector<Block> blocks;
  ChildSet voters;  ///< The good replicas that could be read.
  /// A replica may have had damage before it got its checksums. Only heal is told that.
  bool has_unchecked_past = false;

  ChildSet differing() const;
  ChildSet outvoted() const;
  /// The part of the content that a read of these bytes returns.
  Payload bytes(std::uint64_t offset, std::uint64_t size) const;
};

/// Reads the blocks from the good replicas in `seen`, and from those that a power loss has left as
/// good as these. `chosen` is one of the good replicas. It gives the length, and the content of
/// each block about which nothing else is known.
/// cost  1 round trip. Suspends. errors  that of `chosen` · io: only an absent replica could decide
Result<BlockVote> vote_on_blocks(Group& group, Call& call, const FdPtr& fd,
                                 const ReplicaStates& seen, std::size_t chosen,
                                 bitrot::Blocks blocks);

/// Takes the reply of the good replica `child` to `op`. If it has unconfirmed blocks, replaces its
/// data by what the replicas agree on. Returns the good replicas that have other data.
/// cost  0, or 2 round trips. Suspends. errors  the children's
Result<ChildSet> confirm_read(Group& group, GoodReplicas& replicas, Call& call, std::size_t child,
                              const Read& op, Read::Reply& reply);

}  // namespace ashlar::replicate
