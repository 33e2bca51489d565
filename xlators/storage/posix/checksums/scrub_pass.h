// One walk of the scrubber over all files of a brick, in batches that are each read in the order
// of the disk.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "protocol/brick/handle_walk.h"
#include "xlators/storage/posix/checksums/checksums.h"

namespace ashlar::posix {

/// How far a pass has come. It is saved, so that the pass continues after a restart.
struct ScrubProgress {
  bool is_running = false;
  /// The positions (see HandleWalk) of the current batch. `end` is 0 until the batch is listed.
  std::uint32_t first = 0, end = 0;
  std::uint64_t ino = 0;    ///< The files of the batch with lower inode numbers are done.
  std::uint64_t block = 0;  ///< Within the file with that number.
  std::uint64_t files = 0, skipped = 0;
  std::uint64_t elapsed_ms = 0;  ///< Without pauses and downtime.
  /// Gfids are random, so the position among them is a fair estimate. It is not saved.
  double fraction_done = 0;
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
  void list_next_files(ScrubProgress& progress);
  void remove_orphans(const Gfid& prefix) const;
  Result<bool> scrub_part(const Gfid& gfid, ScrubProgress& progress,
                          std::uint64_t& blocks_read) const;

  Checksums& checksums_;
  const bool verifies_;
  std::optional<HandleWalk> walk_;
  std::vector<HandleWalk::Handle> batch_;
  std::optional<std::size_t> next_;  ///< In `batch_`. Empty while the batch is being listed.
};

}  // namespace ashlar::posix
