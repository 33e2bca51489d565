// Checks the fragments of a file against each other.
#pragma once

#include "xlators/cluster/disperse/group.h"

namespace ashlar::disperse {

/// The number of bytes of each fragment that are compared at a time.
inline constexpr std::uint64_t compare_bytes_max = 1 << 20;

struct Comparison {
  ChildSet right;                ///< The fragments that are consistent with each other.
  std::vector<IoBuf> fragments;  ///< The correct content for each compared child.
  /// For each child, the blocks that are unconfirmed and wrong.
  std::vector<std::vector<std::uint64_t>> outvoted = {};
};

/// Reads a range of the fragments of `children`, and checks them against each other by the code.
/// Where they differ, the fragments that match their checksums are right if they are enough, and of
/// these the ones on verified bricks. Otherwise one fragment is
/// wrong if all others, more than are needed, fit together. As many fragments as are needed always
/// fit. offset, bytes  in the fragments; multiples of a chunk.
/// cost  1 round trip. Suspends.
/// errors  inval: the fragments differ and the wrong ones cannot be found · the bricks', if too few
///         can be read
Result<Comparison> compare_fragments(Group& group, Call& call, const FdPtr& fd, ChildSet children,
                                     std::uint64_t offset, std::uint64_t bytes);

}  // namespace ashlar::disperse
