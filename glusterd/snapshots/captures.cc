// Runs a capture from its record to its commit, and runs the snapshot schedules.
#include "glusterd/snapshots/captures.h"

#include <fmt/chrono.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <ctime>
#include <functional>
#include <iterator>

#include "glusterd/commands/new_replicas.h"
#include "glusterd/heal/giving_up.h"
#include "glusterd/snapshots/alignment.h"
#include "glusterd/snapshots/capture_events.h"
#include "glusterd/state/apply.h"
#include "glusterd/state/json_text.h"
#include "glusterd/state/snapshot_bricks.h"
#include "glusterd/state/snapshot_options.h"
#include "glusterd/state/snapshot_retention.h"
#include "protocol/snapshot.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {
namespace {

// How long a capture survives while its coordinator, a node or a brick is out of reach.
constexpr Nanos silence_max = std::chrono::minutes(1);
constexpr Nanos poll_interval_max = std::chrono::milliseconds(500);
constexpr Nanos end_retry = std::chrono::seconds(10);
constexpr Nanos outcome_lifetime = std::chrono::minutes(10);
constexpr Nanos heal_check_interval = std::chrono::seconds(3);
constexpr std::int64_t schedule_retry_s = 60;

/// Whether the snapshot is complete, or the volume of the clone exists.
bool is_finished(const ClusterState& state, const Snapshot& capture) {
  if (const VolumeRecord* clone = state.find(capture.name); capture.is_clone())
    return clone != nullptr && clone->volume.id == capture.id;
  const Snapshot* record = state.snapshot_catalog.find(capture.id);
  return record != nullptr && record->phase == SnapshotPhase::complete;
}

/// Whether the bricks that the capture copies are meant to run.
bool has_running_source(const ClusterState& state, const Snapshot& capture) {
  if (const Snapshot* source = state.snapshot_catalog.find(capture.clone_of); capture.is_clone())
    return source != nullptr && is_active(state, *source);
  const VolumeRecord* record = state.find(capture.origin.name);
  return record != nullptr && record->volume.status == VolumeStatus::started;
}

}  // namespace

std::string with_time_stamp(const std::string& name, std::int64_t time_s) {
  return fmt::format("{}_GMT-{:%Y.%m.%d-%H.%M.%S}", name,
                     fmt::gmtime(static_cast<std::time_t>(time_s)));
}

// --- One capture ---------------------------------------------------------------------------------

Outcome<Gfid> SnapshotCaptures::begin(Snapshot snapshot) {
  const Gfid id = snapshot.id = lane_.new_gfid();
  snapshot.coordinator = cluster_.state().node;
  snapshot.has_options = !snapshot.is_clone();
  BeginSnapshot command{std::move(snapshot)};
  TRY(const ClusterState next, cluster_.preview(command));
  TRY(command.snapshot.missing_bricks, nodes_.check_ready(*next.snapshot_catalog.find(id)));
  std::erase_if(jobs_,
                [&](const auto& job) { return job.second.ended < lane_.now() - outcome_lifetime; });
  jobs_[id] = {};  // before the commit, or the capture would look orphaned
  const Outcome<Change> begun = cluster_.commit(command);
  const Snapshot* record = cluster_.state().snapshot_catalog.find(id);
  if (!begun || record == nullptr || nursery_.is_closing()) {
    jobs_.erase(id);
    return begun ? refuse("the snapshot was interrupted") : std::unexpected(begun.error());
  }
  nursery_.spawn([this, recorded = *record] { run(recorded, false); });
  return id;
}

void SnapshotCaptures::run(const Snapshot& snapshot, bool is_continued) {
  Outcome<Void> outcome = is_continued ? Void{} : start_copies(snapshot);
  const bool has_started = outcome.has_value();
  if (has_started && !is_finished(cluster_.state(), snapshot)) {
    outcome = await_copies(snapshot);
    if (outcome) outcome = finish(snapshot);
  }
  // The bricks go on copying, and the next glusterd continues.
  if (!outcome && has_started && nursery_.is_closing()) return;
  // Paused bricks must not wait for a commit. A brick that this misses resumes by itself.
  if (!outcome) (void)nodes_.send(snapshot, capture::requests::abort);
  // If this commit fails, reconcile() repeats it.
  if (!outcome || snapshot.is_clone()) (void)cluster_.commit(EndCapture{snapshot.id});
  // This node may only now have learned that its last commit before the restart has succeeded.
  if (is_finished(cluster_.state(), snapshot)) outcome = Void{};
  Job& job = jobs_[snapshot.id];
  if (outcome) {
    post_capture_success(lane_, cluster_.state(), snapshot);
    for (const std::string& warning : job.progress.warnings)
      log_.warning("{}: {}", snapshot.name, warning);
  } else {
    log_.error("cannot create {}: {}", snapshot.name, outcome.error().text);
    post_capture_failure(lane_, cluster_.state(), snapshot, outcome.error().text);
    job.failure = outcome.error();
  }
  job.progress.is_done = true;
  job.ended = lane_.now();
  ended_.notify_all();
}

Outcome<Void> SnapshotCaptures::start_copies(const Snapshot& snapshot) {
  TRY_VOID(nodes_.check_complete(snapshot));
  TRY_VOID(nodes_.send(snapshot, capture::requests::prepare));
  TRY_VOID(pause_aligned(nodes_, snapshot));
  TRY_VOID(nodes_.send(snapshot, capture::requests::resume));
  return Void{};
}

/// The bricks go on copying while their node is out of reach, and while a glusterd that has just
/// started is not yet connected to them.
Outcome<std::vector<nlohmann::json>> SnapshotCaptures::poll(const Snapshot& snapshot) {
  namespace code = cli_protocol::op_errno;
  const Nanos deadline = lane_.now() + silence_max;
  for (;;) {
    auto answers = nodes_.send(snapshot, capture::requests::status);
    const bool may_pass = !answers && (answers.error().op_errno == code::node_down ||
                                       (answers.error().op_errno == code::brick_down &&
                                        has_running_source(cluster_.state(), snapshot)));
    if (!may_pass || lane_.now() >= deadline ||
        this_fiber::sleep_for(poll_interval_max) == Wake::canceled)
      return answers;
  }
}

/// A brick begins to copy only after all have paused together. So the copies are of one instant if
/// all bricks are copying or done, whichever process has sent the requests.
Outcome<Void> SnapshotCaptures::await_copies(const Snapshot& snapshot) {
  const std::vector<Brick> bricks = capturing_bricks(snapshot);
  std::optional<std::pair<std::uint64_t, Nanos>> first;  // the first count of files, and its time
  for (Nanos pause = std::chrono::milliseconds(10);;
       pause = std::min<Nanos>(2 * pause, poll_interval_max)) {
    if (this_fiber::sleep_for(pause) == Wake::canceled) return refuse("glusterd is stopping");
    TRY(const std::vector<nlohmann::json> answers, poll(snapshot));
    Progress progress;
    if (!snapshot.missing_bricks.empty())
      progress.warnings.push_back(fmt::format(
          "the snapshot has less redundancy than the volume, because these bricks are down: {}",
          fmt::join(snapshot.missing_bricks, ", ")));
    bool is_copied = true;
    for (std::size_t i = 0; i < answers.size(); ++i) {
      const nlohmann::json& answer = answers[i];
      const std::string state = text_in(answer, "state");
      if (state != capture::states::copying && state != capture::states::done)
        return refuse("glusterd was restarted before the bricks had begun to copy; try again");
      if (const std::string warning = text_in(answer, "warning"); !warning.empty())
        progress.warnings.push_back(fmt::format("brick {}: {}", brick_name(bricks[i]), warning));
      is_copied = is_copied && state == capture::states::done;
      progress.files += number_in(answer, "files");
      progress.files_estimate += number_in(answer, "files_estimate");
      progress.bytes += number_in(answer, "bytes");
    }
    if (!first) first = {progress.files, lane_.now()};
    if (first->first < progress.files && progress.files < progress.files_estimate)
      progress.seconds_left =
          static_cast<std::uint64_t>((lane_.now() - first->second) / std::chrono::seconds(1)) *
          (progress.files_estimate - progress.files) / (progress.files - first->first);
    jobs_[snapshot.id].progress = progress;
    if (is_copied) return Void{};
  }
}

Outcome<Void> SnapshotCaptures::finish(const Snapshot& snapshot) {
  if (snapshot.is_clone()) {
    const Snapshot* found = cluster_.state().snapshot_catalog.find(snapshot.clone_of);
    if (found == nullptr) return refuse("the snapshot was deleted in the meantime");
    const Snapshot source = *found;
    const Volume clone = volume_of_copies(cluster_.state(), snapshot);
    for (const Brick& brick : clone.bricks) TRY_VOID(blame_if_stale(bricks_, source, clone, brick));
    CloneSettings settings = clone_settings(cluster_.state(), source);
    settings.options.insert_range(unstored_access_options(clone));
    if (!settings.dropped.empty())
      jobs_[snapshot.id].progress.warnings.push_back(
          fmt::format("the clone does not have these options of volume {}: {}",
                      snapshot.origin.name, fmt::join(settings.dropped, ", ")));
    TRY_VOID(cluster_.commit(FinishClone{.id = snapshot.id,
                                         .username = lane_.new_gfid().text(),
                                         .password = lane_.new_gfid().text(),
                                         .options = std::move(settings.options),
                                         .quota_limits = std::move(settings.quota_limits)}));
    return Void{};
  }
  // Only the other copies know that a copy is stale, and they can be lost with their disks.
  std::set<std::string> stale = find_stale_copies(bricks_, snapshot);
  if (nursery_.is_closing()) return refuse("glusterd is stopping");  // `stale` may be incomplete
  if (!stale.empty())
    jobs_[snapshot.id].progress.warnings.push_back(fmt::format(
        "the snapshot has less redundancy than the volume, because these bricks awaited heal: {}. "
        "Self-heal completes their copies while the snapshot is active",
        fmt::join(stale, ", ")));
  TRY_VOID(cluster_.commit(FinishSnapshot{.id = snapshot.id,
                                          .expired = expired_snapshots(cluster_.state(), snapshot),
                                          .stale_bricks = std::move(stale)}));
  return Void{};
}

void SnapshotCaptures::record_healed_copies(const Gfid& id) {
  const Snapshot* found = cluster_.state().snapshot_catalog.find(id);
  if (found == nullptr || found->stale_bricks.empty()) return;
  const Snapshot snapshot = *found;
  FinishSnapshotBricks healed{.id = id, .bricks = {}, .is_heal = true};
  std::ranges::set_difference(snapshot.stale_bricks, find_stale_copies(bricks_, snapshot),
                              std::back_inserter(healed.bricks));
  if (healed.bricks.empty()) return;
  if (const Outcome<Change> recorded = cluster_.commit(healed); !recorded)
    log_.warning("cannot record the heal of snapshot {}: {}", snapshot.name, recorded.error().text);
}

Outcome<SnapshotCaptures::Progress> SnapshotCaptures::await(const Gfid& id) {
  // After a restart, a capture has no job until this node has rejoined the pool.
  const auto is_running = [&] {
    if (const Progress* progress = progress_of(id)) return !progress->is_done;
    const Snapshot* record = cluster_.state().snapshot_catalog.find(id);
    return record != nullptr && record->phase == SnapshotPhase::capturing &&
           record->coordinator == cluster_.state().node;
  };
  ended_.wait_until(std::not_fn(is_running), lane_.now() + std::chrono::seconds(1));
  const auto job = jobs_.find(id);
  if (job == jobs_.end() && is_running()) return Progress{};
  if (job == jobs_.end())
    return refuse(
        "glusterd was restarted during the command; 'gluster snapshot list' and 'gluster "
        "volume list' show whether it was completed");
  if (const std::optional<CommandError>& failure = job->second.failure)
    return std::unexpected(*failure);
  return job->second.progress;
}

const SnapshotCaptures::Progress* SnapshotCaptures::progress_of(const Gfid& id) const {
  const auto job = jobs_.find(id);
  return job == jobs_.end() ? nullptr : &job->second.progress;
}

// --- Background work -----------------------------------------------------------------------------

void SnapshotCaptures::reconcile() {
  const ClusterState& state = cluster_.state();
  std::erase_if(orphaned_at_,
                [&](const auto& one) { return !state.snapshot_catalog.find(one.first); });
  for (const Snapshot& snapshot : state.snapshot_catalog.list)
    if (snapshot.phase == SnapshotPhase::capturing) attend_to(snapshot);
  std::erase_if(next_heal_check_,
                [&](const auto& one) { return !state.snapshot_catalog.find(one.first); });
  for (const Snapshot* snapshot : active_snapshots(state, ""))
    if (!snapshot->stale_bricks.empty() && pool_.is_leader()) follow_heal(*snapshot);
  for (const auto& [name, schedule] : state.snapshot_catalog.schedules) {
    const VolumeRecord* record = state.find(name);
    if (record == nullptr || record->volume.status != VolumeStatus::started ||
        !schedule.is_due(lane_.wall_time().sec) || lane_.now() < attempts_[name].next)
      continue;
    const Snapshot* unfinished = unfinished_capture(state, name);
    if (unfinished != nullptr && unfinished->is_scheduled) continue;
    // If several nodes take themselves for the first, BeginSnapshot admits only one.
    const std::vector<Brick> reachable = bricks_.reachable_bricks(record->volume);
    if (reachable.empty() || !bricks_.is_local(reachable.front())) continue;
    attempts_[name].next = never;
    nursery_.spawn([this, volume = name, interval_s = schedule.interval_s] {
      run_schedule(volume, interval_s);
    });
  }
}

// A check can read a long heal index, so the checks take at most a fifth of the time.
void SnapshotCaptures::follow_heal(const Snapshot& snapshot) {
  Nanos& next = next_heal_check_[snapshot.id];
  if (lane_.now() < next) return;
  next = never;
  nursery_.spawn([this, id = snapshot.id, began = lane_.now()] {
    record_healed_copies(id);
    next_heal_check_[id] = lane_.now() + std::max(heal_check_interval, 4 * (lane_.now() - began));
  });
}

void SnapshotCaptures::attend_to(const Snapshot& snapshot) {
  const bool is_own = snapshot.coordinator == cluster_.state().node;
  const auto job = jobs_.find(snapshot.id);
  const std::optional<Pool::Node> node = pool_.find(snapshot.coordinator);
  const bool is_attended =
      is_own ? job != jobs_.end() && !job->second.progress.is_done : node && node->is_connected;
  if (is_attended || !pool_.has_majority()) {
    orphaned_at_.erase(snapshot.id);
    return;
  }
  if (is_own && job == jobs_.end()) {
    log_.info("continuing the creation of {}", snapshot.name);
    jobs_[snapshot.id] = {};
    nursery_.spawn([this, snapshot] { run(snapshot, true); });
    return;
  }
  const Nanos first = lane_.now() + (is_own ? Nanos{} : silence_max);
  Nanos& due = orphaned_at_.try_emplace(snapshot.id, first).first->second;
  if (lane_.now() < due) return;
  due = lane_.now() + end_retry;
  log_.warning("the creation of {} was interrupted", snapshot.name);
  // This node has already reported a capture that it ran to its end.
  if (!is_own && pool_.is_leader())
    post_capture_failure(lane_, cluster_.state(), snapshot, "the capture was interrupted");
  nursery_.spawn([this, id = snapshot.id] {
    if (const Outcome<Change> ended = cluster_.commit(EndCapture{id}); !ended)
      log_.warning("cannot clean up after an interrupted snapshot: {}", ended.error().text);
  });
}

void SnapshotCaptures::run_schedule(const std::string& volume, std::int64_t interval_s) {
  const auto take = [&]() -> Outcome<Void> {
    const std::int64_t now_s = lane_.wall_time().sec;
    const Snapshot wanted{.name = with_time_stamp("auto-" + volume, now_s),
                          .created_s = now_s,
                          .origin = {.name = volume},
                          .is_scheduled = true};
    const Outcome<Gfid> begun = begin(wanted);
    if (!begun) post_capture_failure(lane_, cluster_.state(), wanted, begun.error().text);
    TRY(const Gfid id, begun);
    if (ended_.wait_until([&] { return jobs_[id].progress.is_done; }) == Wake::canceled)
      return Void{};
    TRY_VOID(await(id));
    return Void{};
  };
  const Outcome<Void> taken = take();
  Attempt& attempt = attempts_[volume];
  const std::string failure = taken ? "" : taken.error().text;
  if (!taken && failure != attempt.failure)
    log_.error("the scheduled snapshot of volume {} failed and will be retried: {}", volume,
               failure);
  const std::chrono::seconds pause(taken ? 0 : std::min(interval_s, schedule_retry_s));
  attempt = {.next = lane_.now() + pause, .failure = failure};
}

std::string SnapshotCaptures::schedule_failure(const std::string& volume) const {
  const auto found = attempts_.find(volume);
  return found == attempts_.end() ? "" : found->second.failure;
}

}  // namespace ashlar::glusterd
