// One walk of the scrubber over all files of a brick, in the order of their gfids.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>

#include "protocol/brick/handle_walk.h"
#include "xlators/storage/posix/checksums/checksums.h"

namespace ashlar::posix {

/// How far a pass has come. It is saved, so that the pass continues after a restart.
struct ScrubProgress {
  bool is_running = false;
  Gfid gfid;                ///< The files before this one are done.
  std::uint64_t block = 0;  ///< Within that file.
  std::uint64_t files = 0, skipped = 0;
  std::uint64_t elapsed_ms = 0;  ///< Without pauses and downtime.

  /// In thousandths. Gfids are random, so the position among them is a fair estimate.
  std::uint64_t permille() const {
    return HandleWalk::position_of(gfid) * 1000 / HandleWalk::positions;
  }
};

/// Gives each file checksums if it has none. One thread at a time; everything blocks.
class ScrubPass {
 public:
  /// verifies  also compare the files that have checksums with the disk
  ScrubPass(Checksums& checksums, bool verifies) : checksums_(checksums), verifies_(verifies) {}

  /// Reads about 1 MiB, or examines a few dozen files, and returns the new progress. A file or a
  /// directory of handles that fails is logged and counted as skipped.
  ScrubProgress step(ScrubProgress progress);
  /// Call this before step() gets a progress that it has not returned.
  void rewind();

 private:
  bool list_next_files(ScrubProgress& progress);
  void remove_orphans(const Gfid& prefix) const;
  Result<bool> scrub_part(ScrubProgress& progress, std::uint64_t& blocks_read) const;

  Checksums& checksums_;
  const bool verifies_;
  std::optional<HandleWalk> walk_;
  std::deque<Gfid> files_;  ///< What is left of the last directory of the walk.
};

}  // namespace ashlar::posix
