// Orders the large files, and heals them beside the sweeps and crawls that have found them.
#include "xlators/cluster/common/heal/large_files.h"

#include <algorithm>
#include <bit>
#include <ranges>
#include <utility>

#include "core/check.h"
#include "protocol/fops/gone.h"
#include "xlators/cluster/common/heal/heal_daemon.h"

namespace ashlar::cluster {

// --- The queue -----------------------------------------------------------------------------------

std::vector<HealEstimate> LargeFiles::estimates() const {
  std::vector<HealEstimate> all;
  all.reserve(waiting_.size() + running_.size());
  for (const auto& [rank, file] : waiting_) all.push_back(file.estimate);
  for (const auto& [gfid, heal] : running_) all.push_back(heal.estimate);
  return all;
}

void LargeFiles::add(const LargeFile& file) {
  const Rank rank(file.estimate.margin, std::bit_width(file.estimate.work_bytes), ++arrivals_);
  const bool is_new = ranks_.emplace(file.gfid, rank).second;
  check(is_new && !is_running(file.gfid), "the queue of large files has each file once");
  waiting_.emplace(rank, file);
}

std::optional<HealEstimate> LargeFiles::withdraw(const Gfid& gfid) {
  const auto rank = ranks_.extract(gfid);
  if (!rank) return std::nullopt;
  return waiting_.extract(rank.mapped()).mapped().estimate;
}

std::optional<LargeFile> LargeFiles::begin_next(std::size_t slots) {
  if (waiting_.empty()) return std::nullopt;
  const LargeFile file = waiting_.begin()->second;
  const auto is_ahead = [&](const Running& heal) {
    return file.estimate.margin > 0 || heal.estimate.margin == 0;
  };
  if (std::cmp_greater_equal(std::ranges::count_if(running_ | std::views::values, is_ahead), slots))
    return std::nullopt;
  withdraw(file.gfid);
  running_.emplace(file.gfid, Running{.estimate = file.estimate});
  return file;
}

bool LargeFiles::end(const Gfid& gfid) { return running_.extract(gfid).mapped().is_asked_again; }

// --- The daemon ----------------------------------------------------------------------------------

/// Returns false if the caller must heal the file itself. While the queue is full, a large file is
/// left to the sweep that follows when the queue has drained. The backlog counts the file from now
/// on. Does not suspend.
bool HealDaemon::hand_over(const LargeFile& file) {
  if (large_files_.is_running(file.gfid)) {
    large_files_.ask_again(file.gfid);
    return true;
  }
  if (const auto outdated = large_files_.withdraw(file.gfid)) backlog_.forget(*outdated);
  if (!LargeFiles::is_large(file.estimate)) return false;
  backlog_.add_unqueued(file.estimate, group_.lane().now());
  if (large_files_.has_room_for(file.estimate)) large_files_.add(file);
  begin_large_heals();
  return true;
}

/// One slot stays free for the sweeps.
void HealDaemon::begin_large_heals() {
  const std::size_t slots = std::max<std::size_t>(work_.heal_policy().threads, 2) - 1;
  while (!nursery_.is_closing()) {
    const std::optional<LargeFile> file = large_files_.begin_next(slots);
    if (!file) return;
    nursery_.spawn([this, file] { heal_large_file(*file); });
  }
}

void HealDaemon::heal_large_file(const LargeFile& file) {
  const Shield shield;  // see HealWork::is_stopping()
  const std::uint32_t generation = group_.generation();
  const InodePtr inode = group_.inodes().intern(file.gfid, S_IFREG);
  Result<Healed> outcome = Healed::incomplete;
  if (may_run(file.child))
    outcome = heal_paced(inode, {.estimate = file.estimate, .is_deleted = file.is_deleted});
  if (!outcome && is_gone(outcome.error())) outcome = Healed::clean;
  if (outcome == Healed::healed || outcome == Healed::clean) backlog_.remove(file.estimate);
  const bool is_asked_again = large_files_.end(file.gfid);
  if (nursery_.is_closing()) return;
  record_late_outcome(file.child, file.gfid, outcome);
  if (is_asked_again && (!outcome || outcome == Healed::incomplete)) large_files_.add(file);
  begin_large_heals();
  slot_freed_.notify_all();
  has_healed_large_file_ |= outcome == Healed::healed;
  // The margins of the waiting files have changed if a child has connected or disconnected.
  if (group_.generation() != generation ||
      (large_files_.empty() && std::exchange(has_healed_large_file_, false))) {
    ++own_wakes_;
    woken_.notify_all();
  }
  if (outcome == Healed::healed) renew_counts();
  if (outcome == Healed::clean) clear_index_entries(inode, file.is_deleted);
}

}  // namespace ashlar::cluster
