// The POSIX locks that have ended on this brick, from which it decides whether a lock may be
// reclaimed.
#pragma once

#include <list>
#include <map>
#include <vector>

#include "xlators/features/locks/posix_locks.h"

namespace ashlar::locks {

/// Remembers, for each file, which locks have ended since the brick started and in which order.
/// The memory is bounded. Where the history has gaps, it refuses what it cannot prove.
class LockHistory {
 public:
  static constexpr std::size_t locks_of_file_max = 1024, locks_max = 1 << 17;

  /// cost  linear in the number of the file's entries
  void add(const Gfid& file, const LockSummary& ended);
  /// Records that the file may have had locks which this brick has not seen.
  void add_gap(const Gfid& file);
  /// True if no lock that conflicts with `wanted` has ended since its owner last held the bytes.
  /// held  the locks that the owner has on the file now
  /// needs_record  an empty history proves nothing, because it may begin after the lock was lost
  bool allows_reclaim(const Gfid& file, const LockSummary& wanted,
                      const std::vector<LockSummary>& held, bool needs_record = false) const;

 private:
  struct File {
    Gfid gfid;
    std::vector<LockSummary> ended;  ///< The oldest comes first.
    bool has_gap = false;            ///< Unknown locks may have ended before these.
  };

  /// Finds or creates the file's history, and makes it the most recently used one.
  File& use(const Gfid& gfid);

  std::list<File> files_;  ///< The least recently used comes first.
  std::map<Gfid, std::list<File>::iterator> places_;
  std::size_t size_ = 0;  ///< Each file and each of its locks counts as one.
  bool has_forgotten_files_ = false;
};

}  // namespace ashlar::locks
