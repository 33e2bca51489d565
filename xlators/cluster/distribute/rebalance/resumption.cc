// Lets a task continue where a process was killed, or where a subvolume went down.
//
// Both cases return to the last checkpoint, and repeat the directories that were in progress.
#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <mutex>
#include <sstream>

#include "core/runtime/reached.h"
#include "core/storage/files.h"
#include "xlators/cluster/distribute/rebalance/rebalance.h"
#include "xlators/cluster/distribute/retry_limits.h"

namespace ashlar::distribute {
namespace {

constexpr const char* totals_suffix = ".totals";

}  // namespace

bool Rebalance::keeps_checkpoints() const {
  return !options_.rebalance_checkpoint.empty() && !options_.rebalance_task.empty();
}

/// Whether a process on this node has reached all subvolumes for this task. A task that has never
/// done so fails instead of waiting, so that the administrator learns of it at once.
bool Rebalance::has_begun() const {
  return keeps_checkpoints() && checkpoint_.task == options_.rebalance_task;
}

/// Everything that decides in which order this process crawls, and where files belong.
std::string Rebalance::describe_crawl() const {
  std::string text = fmt::format("{} {} {} {}", static_cast<int>(command_),
                                 options_.rebalance_share, options_.classes, options_.class_policy);
  for (const Child child : all_)
    text += fmt::format(" {}{}", child_name(child), is_decommissioned_[child] ? " (leaves)" : "");
  return text;
}

/// Suspends
void Rebalance::load_checkpoint() {
  if (!keeps_checkpoints()) return;
  const std::string path = options_.rebalance_checkpoint;
  const Result<std::string> text = offload([&] { return read_file(path); });
  if (const std::optional<Checkpoint> stored = Checkpoint::decode(text.value_or("")))
    checkpoint_ = *stored;
  else if (text || text.error() != Errno::noent)
    log_.warning("cannot use {}: {}; the crawl begins at the root", path,
                 text ? "it is damaged" : describe(text.error()));
}

/// Suspends
void Rebalance::save_checkpoint() {
  checkpoint_.scanned = counters_.scanned;
  checkpoint_.failures = counters_.failures;
  checkpoint_.skipped = counters_.skipped;
  checkpoint_.found_on_decommissioned = found_on_decommissioned_;
  checkpoint_.remaining = remaining_;
  const std::string path = options_.rebalance_checkpoint, text = checkpoint_.encode();
  const Errno code = offload([&] { return replace_file(path, text, SyncPolicy::contents); });
  if (std::exchange(checkpoint_error_, code) != code && code != Errno::ok)
    log_.warning("cannot write {}: {}; a restarted process will repeat more of the crawl", path,
                 describe(code));
  save_totals();
}

/// Adds the migrations and the run time of earlier processes that had this part of the task. A new
/// process does not repeat these migrations, so they cannot wait for a checkpoint. Suspends
void Rebalance::load_totals() {
  if (!has_begun()) return;
  const std::string path = options_.rebalance_checkpoint + totals_suffix;
  // Without the file, the counters begin at zero, and glusterd keeps those that it has seen.
  std::istringstream words(offload([&] { return read_sector(path); }).value_or(""));
  std::string task, share;
  std::uint64_t files = 0, bytes = 0;
  std::int64_t run_time_ns = 0;
  words >> task >> share >> files >> bytes >> run_time_ns;
  if (!words || task != options_.rebalance_task || share != options_.rebalance_share) return;
  counters_.files = files;
  counters_.bytes = bytes;
  began_at_ -= Nanos(run_time_ns);
}

/// Suspends; cost 1 write without a sync
void Rebalance::save_totals() {
  if (!keeps_checkpoints()) return;
  const std::lock_guard in_order(saving_totals_);
  const std::string path = options_.rebalance_checkpoint + totals_suffix;
  std::string text =
      fmt::format("{} {} {} {} {}", options_.rebalance_task, options_.rebalance_share,
                  counters_.files, counters_.bytes, (lane().now() - began_at_).count());
  text.resize(disk_sector_bytes, ' ');
  const Errno code = offload([&] { return overwrite_sector(path, text, SyncPolicy::none); });
  if (std::exchange(totals_error_, code) != code && code != Errno::ok)
    log_.warning("cannot write {}: {}; a restarted process will report too few migrated files",
                 path, describe(code));
}

/// Continues from the checkpoint if it belongs to this crawl, and if no other task has changed the
/// volume's commit hash since. Returns false if the crawl has to begin at the root.
/// Suspends; cost 1 round trip
Result<bool> Rebalance::resume_from_checkpoint() {
  if (!has_begun() || checkpoint_.crawl != describe_crawl()) return false;
  task_hash_ = checkpoint_.commit_hash;
  TRY(const bool is_ours, is_current());
  if (!is_ours && is_node_job()) {
    TRY_VOID(stop_if_superseded());
  } else if (!is_ours && task_hash_ == options_.commit_hash) {
    return raise(Errno::stale, "another rebalance has begun while a subvolume was down");
  } else if (!is_ours) {
    task_hash_ = options_.commit_hash;
    return false;
  }
  if (!checkpoint_.next.empty()) reached("rebalance: a crawl resumes from its checkpoint");
  log_.info("the crawl resumes after {} files", checkpoint_.scanned);
  restore_counters();
  has_resumed_ = true;
  return true;
}

/// Call it when all subvolumes have the task's commit hash. Suspends
Result<Void> Rebalance::begin_checkpoints() {
  if (!keeps_checkpoints()) return Void{};
  // If a power loss reverted the commit hash, this task would look superseded when it resumes.
  if (options_.rebalance_share != "other") TRY_VOID(sync_all(inodes().root()));
  checkpoint_ = {
      .task = options_.rebalance_task, .crawl = describe_crawl(), .commit_hash = task_hash_};
  restore_counters();
  save_checkpoint();
  return Void{};
}

void Rebalance::restore_counters() {
  counters_.scanned = checkpoint_.scanned;
  counters_.failures = checkpoint_.failures;
  counters_.skipped = checkpoint_.skipped;
  found_on_decommissioned_ = checkpoint_.found_on_decommissioned;
  remaining_ = checkpoint_.remaining;
  counted_links_.clear();
  failed_directories_.clear();
  is_repeat_crawl_ = false;
}

/// Runs the task, and repeats it from the checkpoint whenever a subvolume has been down. Suspends
Result<Void> Rebalance::rebalance_despite_outages() {
  load_checkpoint();
  load_totals();
  // A class run cannot resume, but a brick that is starting, or a glusterd that restarts before the
  // process has asked it for the ports, must not make it fail.
  if ((command_ == Command::class_run || command_ == Command::class_dry_run) &&
      has_lost_subvolume_since(context_.connection_changes))
    await_subvolumes(lane().now() + retry_limits::class_run_connect_timeout);
  for (int fruitless = 0;;) {
    const std::uint64_t connections = context_.connection_changes;
    const std::string position = checkpoint_.next;
    const Result<Void> done = rebalance_volume();
    if (done || done.error() != Errno::notconn || !has_begun()) return done;
    // A subvolume that is up can still lack the only current copy of a directory.
    const bool is_unchanged =
        !has_lost_subvolume_since(connections) && position == checkpoint_.next;
    fruitless = is_unchanged ? fruitless + 1 : 0;
    if (fruitless == retry_limits::crawl_without_outage) return done;
    if (fruitless <= 1) log_.warning("the task waits: {}", describe(done.error()));
    reached("rebalance: a task waits for a subvolume");
    await_subvolumes();
    if (is_ending()) return Void{};
  }
}

bool Rebalance::has_lost_subvolume_since(std::uint64_t connection_changes) const {
  return connection_changes != context_.connection_changes || std::ranges::count(is_up_, false) > 0;
}

/// Suspends
void Rebalance::await_subvolumes(Nanos deadline) {
  const Nanos earliest = lane().now() + retry_limits::crawl_pause;
  while (!is_ending() && lane().now() < deadline) {
    const auto down = std::ranges::find_if(all_, [&](Child child) { return !is_up_[child]; });
    if (down == all_.end() && lane().now() >= earliest) break;
    awaited_ = down == all_.end() ? "" : child_name(*down);
    if (this_fiber::sleep_for(std::chrono::milliseconds(100)) == Wake::canceled) stop();
  }
  awaited_.clear();
}

}  // namespace ashlar::distribute
