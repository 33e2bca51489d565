// SnapshotCaptures: coordinates the creation of snapshots and clones on all bricks, starts those
// that a schedule calls for, continues them after a restart, and ends those whose coordinator is
// lost.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "glusterd/snapshots/nodes.h"

namespace ashlar::glusterd {

/// "NAME_GMT-2026.11.22-06.44.53", the form that Samba's shadow_copy2 parses.
std::string with_time_stamp(const std::string& name, std::int64_t time_s);

class SnapshotCaptures {
 public:
  /// The arguments must outlive this object.
  SnapshotCaptures(Lane& lane, Cluster& cluster, Pool& pool, Bricks& bricks, SnapshotNodes& nodes)
      : lane_(lane), cluster_(cluster), pool_(pool), bricks_(bricks), nodes_(nodes) {}

  /// Records the snapshot or clone as in BeginSnapshot, starts its capture in the background, and
  /// returns its id. Suspends.
  Outcome<Gfid> begin(Snapshot snapshot);

  struct Progress {
    bool is_done = false;
    std::uint64_t files = 0, files_estimate = 0, bytes = 0;  // sums over all bricks
    std::vector<std::string> warnings;                       // what the copy lacks
    std::uint64_t seconds_left = 0;                          // 0 if there is no estimate
  };
  /// Waits up to a second for the end of a capture that this node has begun. Suspends.
  /// errors  the capture has failed, or is unknown
  Outcome<Progress> await(const Gfid& id);

  /// The progress of a capture that this node coordinates, or nullptr.
  const Progress* progress_of(const Gfid& id) const;

  /// Starts the scheduled snapshots that are due, continues or ends orphaned captures, and follows
  /// the heal of active snapshots. Does not suspend.
  void reconcile();
  /// Removes the bricks whose copies are healed from the snapshot's `stale_bricks`. Suspends.
  void record_healed_copies(const Gfid& id);
  /// Suspends.
  void close() { nursery_.close(); }

  /// Why this node's last attempt at the volume's scheduled snapshot failed, or an empty string.
  std::string schedule_failure(const std::string& volume) const;

 private:
  struct Job {
    Progress progress;
    std::optional<CommandError> failure;
    Nanos ended = never;
  };
  struct Attempt {
    Nanos next = {};
    std::string failure;
  };

  /// is_continued  an earlier process of this node has begun the capture
  void run(const Snapshot& snapshot, bool is_continued);
  Outcome<Void> start_copies(const Snapshot& snapshot);
  Outcome<Void> await_copies(const Snapshot& snapshot);
  Outcome<std::vector<nlohmann::json>> poll(const Snapshot& snapshot);
  Outcome<Void> finish(const Snapshot& snapshot);
  void attend_to(const Snapshot& snapshot);
  void follow_heal(const Snapshot& snapshot);
  void run_schedule(const std::string& volume, std::int64_t interval_s);

  Lane& lane_;
  Cluster& cluster_;
  Pool& pool_;
  Bricks& bricks_;
  SnapshotNodes& nodes_;
  const Log log_{"management"};
  std::map<Gfid, Job> jobs_;
  std::map<Gfid, Nanos> orphaned_at_;  // when a capture counts as orphaned, if nothing changes
  std::map<std::string, Attempt> attempts_;
  std::map<Gfid, Nanos> next_heal_check_;
  Condition ended_;
  Nursery nursery_;
};

}  // namespace ashlar::glusterd
