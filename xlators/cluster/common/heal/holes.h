// Lets a pass over a file leave out the ranges that are holes on all bricks.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>

#include "xlators/cluster/common/child_group.h"

namespace ashlar::cluster {

/// Returns the lowest offset from `offset` on at which one of `children` has data, or nothing if
/// there is none. A brick reports a block as data if its checksums expect data there, so a lost
/// extent is no hole.
/// cost  1 round trip. Suspends.
/// errors  that of any child
Result<std::optional<std::uint64_t>> find_data(ChildGroup& group, Call& call, const FdPtr& fd,
                                               ChildSet children, std::uint64_t offset);

/// The bytes of a brick's file that are not in holes.
inline std::uint64_t allocated_bytes(const Iatt& stat) {
  return std::min(stat.size, stat.blocks * 512);
}

/// Guides one pass that goes through the bricks' files in steps of equal size. A step is left out
/// only if every brick that the pass would read or write reports all of it as a hole. The first and
/// the last step are never left out, so the pass still meets a file that is too short.
///
/// No lock is needed. A client's change either reaches all of these bricks or is recorded against
/// those that miss it, exactly as for a step that the pass has finished.
class HoleSkipper {
 public:
  HoleSkipper(ChildGroup& group, FdPtr fd, std::uint64_t step_bytes)
      : group_(group), fd_(std::move(fd)), step_bytes_(step_bytes) {}

  /// Returns the offset of the first step that is needed, beginning with the one at `offset`. If a
  /// child cannot seek, that is `offset` itself.
  /// length  of the file on a brick
  /// cost    1 round trip, but less and less often in a long run of data. Suspends.
  std::uint64_t skip(Call& call, ChildSet children, std::uint64_t offset, std::uint64_t length);

 private:
  ChildGroup& group_;
  const FdPtr fd_;
  const std::uint64_t step_bytes_;
  std::uint64_t run_begin_ = 0;  ///< The end of the last hole that was skipped.
  std::uint64_t ask_from_ = 1;   ///< Steps that begin earlier count as data.
};

}  // namespace ashlar::cluster
