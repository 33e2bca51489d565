// JournalCommits: lets requests share commits of the file system's journal, and skips empty ones.
#pragma once

#include <algorithm>
#include <cstdint>
#include <mutex>

#include "core/lane.h"
#include "core/runtime/invariant.h"
#include "core/runtime/reached.h"
#include "core/sync.h"
#include "xlators/storage/posix/backend/backend.h"

namespace ashlar::posix {

/// A commit covers the changes of metadata that had ended when it began. On the lane.
class JournalCommits {
 public:
  void begin_change() { ++running_; }
  void end_change() {
    invariant(running_ > 0, "a change of metadata ends once");
    --running_;
    record_change();
  }
  /// Records a change that may have been made without begin_change().
  void record_change() { ++changes_; }
  /// Read this before a commit, and pass it to record_commit() if that succeeds.
  std::int64_t changes(const Brick& brick) const { return changes_ + brick.repairs(); }
  void record_commit(std::int64_t covered) { committed_ = std::max(committed_, covered); }

  /// Makes the recorded changes and the brick's own repairs durable. That includes what a running
  /// change has done so far, because another client may have seen it. May suspend.
  /// cost  0 or 1 commit, after the wait for one in progress
  Errno commit(const Brick& brick, Priority priority) {
    if (running_ > 0) record_change();
    const std::int64_t wanted = changes(brick);
    const std::lock_guard turn(committing_);
    if (committed_ >= wanted) {
      reached("brick: an earlier commit of the journal covers a sync");
      return Errno::ok;
    }
    const std::int64_t covered = changes(brick);
    const Errno outcome = offload([&] { return brick.commit_metadata(); }, priority);
    if (outcome == Errno::ok) record_commit(covered);
    return outcome;
  }

 private:
  Mutex committing_;
  std::int64_t changes_ = 1;  ///< An earlier process may have left one.
  std::int64_t committed_ = 0;
  std::size_t running_ = 0;
};

}  // namespace ashlar::posix
