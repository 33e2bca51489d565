// RecentIndex: the objects that have changed on the brick lately, so that recovery from a power
// loss need not examine the others. See docs/internals/recovery.md.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/sync.h"
#include "xlators/storage/posix/backend/backend.h"

namespace ashlar::posix {

/// While the marker file exists, each change of an object is preceded in the file system's journal
/// by an entry for that object. A new file needs none, because its directory has one.
///
/// A period is the time from one checkpoint to the next. An interval is a directory of entries, and
/// lasts for one or more periods. On the lane.
class RecentIndex {
 public:
  /// In .glusterfs/unlink, which GlusterFS and earlier releases empty when they start.
  static constexpr const char* marker_name = "recent-complete-2";
  /// The marker of release 0.3.0, which must not continue an index that has regions.
  static constexpr const char* old_marker_name = "recent-complete";

  /// What the index knows about one object.
  struct State {
    Mutex adding;              ///< Keeps the object's changes in the order of their arrival.
    std::uint64_t period = 0;  ///< The last one whose changes the index covers.
    std::uint64_t durable_period = 0;  ///< The last one for which that survives any power loss.
    std::int64_t interval = 0;         ///< The start of the interval with its entry; 0 if unknown.
    std::optional<std::uint64_t> old_bytes;  ///< The file's size at its first write in `period`.
  };

  RecentIndex(const Brick& brick, const Log& log) : brick_(brick), log_(log) {}

  /// Continues the previous process's index, if the marker shows that it is complete. Suspends.
  /// errors  the index is unusable, and the marker cannot be removed
  Result<Void> load();
  bool is_kept() const { return !intervals_.empty(); }
  /// Whether this process has lost entries of the index.
  bool was_given_up() const { return was_given_up_; }
  /// When the last `count` intervals began. Empty unless the index is kept.
  std::optional<std::int64_t> start_of_latest(std::size_t count) const {
    if (!is_kept()) return std::nullopt;
    return intervals_[intervals_.size() - std::min(count, intervals_.size())].start_s;
  }

  /// Call this before a change, and again after it. `write_offset` is given before a fop that may
  /// replace data in place. If the entry cannot be made, the index is given up. May suspend.
  /// errors  the index cannot be given up either, so the change must not be made
  /// cost  1 syscall for an object's first change in a period; a commit of the journal if a file is
  ///       overwritten that was not overwritten recently, unless its region has an entry
  Result<Void> add(const Gfid& gfid, State& state, std::optional<std::uint64_t> write_offset = {});
  /// The object is no directory, and has just been created.
  void add_new_file(State& state) const {
    state.period = period_;
    state.old_bytes = 0;
  }

  /// Call this before each checkpoint. Suspends.
  void begin_period();
  /// See recovery_keys::trim_recent_ipc. Suspends.
  void trim();
  /// Returns the sorted gfids of all entries that may stand for a change at or after `since_s`.
  /// Suspends.
  /// errors  nodata: the index does not reach back that far · those of listing it
  Result<std::vector<Gfid>> read(std::int64_t since_s);

 private:
  struct Interval {
    std::int64_t start_s = 0;   ///< Also its name. It ends when the next one starts.
    std::uint64_t entries = 0;  ///< That this process has added.
    bool is_inherited = false;  ///< From an earlier process, so a power loss may have cost entries.
  };
  /// The regions whose small files have been overwritten in one period.
  struct Regions {
    std::uint64_t period = 0;
    std::map<std::uint32_t, std::size_t> commits;  ///< How many each region has caused.
    std::set<std::uint32_t> durable;               ///< Those whose entry has been committed.
    std::size_t objects = 0;                       ///< In the regions that have an entry.
  };

  bool covers(const State& state, std::optional<std::uint64_t> write_offset) const;
  Errno add_entry(const Gfid& gfid, State& state);
  Errno guard_write(const Gfid& gfid, State& state, std::uint64_t offset);
  Errno guard_small_file(std::uint32_t region);
  bool add_region_entry(std::uint32_t region);
  Errno commit();
  Result<Void> give_up(const std::string& reason);
  Errno start_anew();
  Errno drop_old_intervals();

  const Brick& brick_;
  const Log& log_;
  bool can_be_kept_ = false;  ///< The file system writes its metadata in order.
  bool was_given_up_ = false;
  std::deque<Interval> intervals_;  ///< Oldest first. Empty while the index is not kept.
  std::uint64_t entries_ = 0;       ///< An upper bound of those that this process has added.
  std::uint64_t period_ = 2;        ///< A new State must not look like one of the last period.
  std::uint64_t first_period_ = 0;  ///< Of an index that this process has started.
  Regions regions_;
  Mutex reshaping_;  ///< Held while intervals are created, removed or read.
};

}  // namespace ashlar::posix
