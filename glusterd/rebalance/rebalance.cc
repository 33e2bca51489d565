// Coordinates rebalance tasks: assigns and polls the per-node jobs, then runs the final crawl.
#include "glusterd/rebalance/rebalance.h"

#include <fmt/format.h>

#include <algorithm>
#include <mutex>
#include <utility>

#include "core/reports/report.h"
#include "glusterd/state/json_text.h"

namespace ashlar::glusterd {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr Nanos poll_interval = seconds(1);
// A restarted glusterd shows the saved counts until the processes answer.
constexpr std::uint64_t polls_per_save = 5;
constexpr Nanos job_reply_timeout = seconds(5);
// How long an unresponsive node is awaited when no other job is running.
constexpr Nanos silent_node_timeout = seconds(10);
constexpr Nanos stop_wait = seconds(60);

// The command that stops a task posts the event for that.
void post_end_of_task(const Lane& lane, const std::string& volume, const RebalanceTask& task) {
  if (task.status == RebalanceStatus::stopped) return;
  const std::uint64_t failures = task.total().failures;
  const bool has_failed = task.status == RebalanceStatus::failed || failures > 0;
  const std::map<std::string, std::string> fields = {{"volume", volume},
                                                     {"failures", std::to_string(failures)}};
  post_event(lane, has_failed ? "VOLUME_REBALANCE_FAILED" : "VOLUME_REBALANCE_COMPLETE", fields);
  if (has_failed && task.op == RebalanceOp::remove_brick)
    post_event(lane, "VOLUME_REMOVE_BRICK_FAILED", fields);
}

}  // namespace

// --- Stored tasks --------------------------------------------------------------------------------

std::optional<RebalanceTask> Rebalances::find(const std::string& volume) const {
  const auto found = entries_.find(volume);
  if (found == entries_.end()) return std::nullopt;
  return found->second.task;
}

bool Rebalances::is_running(const std::string& volume) const {
  const auto found = entries_.find(volume);
  return found != entries_.end() && found->second.task.is_running();
}

std::string Rebalances::state_file(const std::string& volume) const {
  return fmt::format("{}/vols/{}/node_state.info", settings_.working_directory, volume);
}

void Rebalances::load() {
  class_runs.load();
  for (const auto& [volume, record] : cluster_.state().volumes) {
    const std::string file = state_file(volume);
    const Result<std::string> text = offload([&] { return read_file(file); });
    if (!text) continue;  // an older glusterd had none
    const Result<RebalanceTask> task = parse_node_state(*text, file);
    if (!task)
      log_.error("{}; ignoring the volume's stored rebalance task", describe(task.error()));
    else if (task->op != RebalanceOp::none)
      entries_[volume].task = *task;
  }
}

void Rebalances::save(const std::string& volume, const RebalanceTask& task) {
  const std::string text = print_node_state(task);
  const Result<Void> saved = offload([&] { return replace_file(ops_, state_file(volume), text); });
  if (!saved)
    log_.error("cannot save the rebalance status of volume {}: {}", volume,
               describe(saved.error()));
}

// --- Per-node jobs -------------------------------------------------------------------------------

/// Returns no jobs if no connected peer has bricks of the volume.
std::vector<NodeJob> Rebalances::assign_jobs(const std::string& volume) const {
  const VolumeRecord* record = cluster_.state().find(volume);
  if (record == nullptr) return {};
  std::vector<NodeJob> jobs;
  for (const Pool::Node& node : pool_.others())
    if (node.is_connected &&
        std::ranges::count(record->volume.bricks, node.contact.uuid, &Brick::node) > 0)
      jobs.push_back({.node = node.contact.uuid});
  if (!jobs.empty()) jobs.push_back({.node = cluster_.state().node});
  return jobs;
}

Outcome<RebalanceProgress> Rebalances::serve_job(const nlohmann::json& args) {
  if (is_running(text_in(args, "volname")))
    return refuse("this node coordinates a rebalance of its own for the volume");
  return jobs_.serve_request(args);
}

Outcome<RebalanceProgress> Rebalances::ask_node(const Gfid& node,
                                                const cli_protocol::Request& request) {
  if (node == cluster_.state().node) return jobs_.serve_request(request.args);
  const std::optional<Pool::Node> other = pool_.find(node);
  if (!other || !other->is_connected) return refuse("the node is not connected");
  TRY(const cli_protocol::Reply reply, or_refuse(pool_.ask(*other, request, job_reply_timeout)));
  if (reply.op_ret != 0) return refuse(reply.op_errstr);
  return or_refuse(read_progress(reply.data));
}

/// An unresponsive node can resume its job as long as other jobs are still running.
void Rebalances::poll_jobs(const std::string& volume, JobAction action) {
  Entry& entry = entries_.at(volume);
  const VolumeRecord* record = cluster_.state().find(volume);
  const cli_protocol::Request request =
      job_request(record == nullptr ? Volume{.name = volume} : record->volume, entry.task,
                  cluster_.state().node, action);
  std::vector<NodeJob*> asked;
  for (NodeJob& job : entry.task.jobs)
    if (job.progress.is_running()) asked.push_back(&job);
  const auto answers =
      parallel(asked, [&](const NodeJob* job) { return ask_node(job->node, request); });
  bool is_any_awaited = false, has_any_ended = false;
  for (std::size_t i = 0; i < asked.size(); ++i) {
    NodeJob& job = *asked[i];
    if (answers[i]) {
      entry.silent_since.erase(job.node);
      const RebalanceCounts earlier = std::exchange(job.progress, *answers[i]).counts;
      job.progress.counts.keep_at_least(earlier);
      (job.progress.is_running() ? is_any_awaited : has_any_ended) = true;
      continue;
    }
    const auto [since, is_new] = entry.silent_since.emplace(job.node, lane_.now());
    if (is_new)
      log_.warning("the rebalance of {} on node {}: {}", volume, job.node.text(),
                   answers[i].error().text);
    is_any_awaited |=
        action == JobAction::work && lane_.now() - since->second < silent_node_timeout;
  }
  if (!is_any_awaited) {
    // Stop the local job before saving. Otherwise a restarted glusterd could mistake its process
    // for the crawl of the whole volume.
    jobs_.end(volume);
    for (NodeJob* job : asked)
      if (job->progress.is_running()) job->progress.status = RebalanceStatus::stopped;
  }
  if (has_any_ended || !is_any_awaited) save(volume, entry.task);
}

// --- Tasks --------------------------------------------------------------------------------------

RebalanceProcess& Rebalances::process_of(const std::string& volume) {
  Entry& entry = entries_.at(volume);
  if (!entry.process)
    entry.process =
        std::make_unique<RebalanceProcess>(lane_, settings_,
                                           RebalanceSpec{.volume = volume,
                                                         .node = cluster_.state().node,
                                                         .task = entry.task.id,
                                                         .command = entry.task.command});
  return *entry.process;
}

Outcome<Void> Rebalances::start(const std::string& volume, RebalanceTask task) {
  class_runs.stop(volume);
  const std::lock_guard lock(changing_);
  end_processes(volume);
  task.status = RebalanceStatus::in_progress;
  if (task.command != RebalanceCommand::fix_layout) task.jobs = assign_jobs(volume);
  Entry& entry = entries_[volume] = {.task = std::move(task)};
  save(volume, entry.task);
  if (entry.task.has_running_jobs()) {
    poll_jobs(volume, JobAction::work);
  } else if (Result<Void> started = process_of(volume).start(); !started) {
    entry.task.status = RebalanceStatus::failed;
    save(volume, entry.task);
    post_end_of_task(lane_, volume, entry.task);
    return refuse(started.error());
  }
  return Void{};
}

/// Polls the jobs or the final crawl. Returns false if no process is there to reply.
bool Rebalances::ask(const std::string& volume, bool stops) {
  RebalanceTask& task = entries_.at(volume).task;
  if (task.has_running_jobs()) {
    poll_jobs(volume, stops ? JobAction::stop : JobAction::work);
    return task.has_running_jobs();
  }
  RebalanceProcess& process = process_of(volume);
  if (!process.ask(stops)) return false;
  task.status = process.progress().status;
  const RebalanceCounts earlier = std::exchange(task.counts, process.progress().counts);
  task.counts.keep_at_least(earlier);
  if (task.is_running()) return true;
  save(volume, task);
  post_end_of_task(lane_, volume, task);
  // A finished process must exit, or it would start over with the next graph change.
  process.end();
  return true;
}

void Rebalances::end_processes(const std::string& volume) {
  if (const auto found = entries_.find(volume); found != entries_.end()) {
    if (found->second.task.has_running_jobs()) poll_jobs(volume, JobAction::end);
    if (found->second.process) found->second.process->end();
  }
  jobs_.end(volume);
}

void Rebalances::refresh(const std::string& volume) {
  const std::lock_guard lock(changing_);
  if (is_running(volume)) ask(volume, false);
}

void Rebalances::stop(const std::string& volume) {
  const std::lock_guard lock(changing_);
  if (!is_running(volume)) return;
  const Nanos deadline = lane_.now() + stop_wait;
  while (ask(volume, true) && is_running(volume) && lane_.now() < deadline)
    this_fiber::sleep_for(milliseconds(100));
  end_processes(volume);
  RebalanceTask& task = entries_.at(volume).task;
  if (task.is_running()) task.status = RebalanceStatus::stopped;
  save(volume, task);
}

void Rebalances::forget(const std::string& volume) {
  const std::lock_guard lock(changing_);
  if (!entries_.contains(volume)) return;
  end_processes(volume);
  entries_.erase(volume);
  if (cluster_.state().find(volume) != nullptr) save(volume, {});
}

void Rebalances::reset_result(const std::string& volume, RebalanceReset cause) {
  const std::lock_guard lock(changing_);
  const auto found = entries_.find(volume);
  if (found == entries_.end()) return;
  RebalanceTask& task = found->second.task;
  if (task.op != RebalanceOp::rebalance || task.is_running()) return;
  task.reset = cause;
  task.counts = {};
  task.jobs.clear();
  save(volume, task);
}

RebalanceSpec Rebalances::spec_of_examination(const std::string& volume) const {
  return {.volume = volume, .node = cluster_.state().node, .command = RebalanceCommand::examine};
}

Outcome<bool> Rebalances::are_leaving_bricks_empty(const std::string& volume) {
  RebalanceProcess process(lane_, settings_, spec_of_examination(volume));
  TRY_VOID(or_refuse(process.run_to_end([this] { return is_closing_; })));
  const RebalanceCounts& found = process.progress().counts;
  if (process.progress().status != RebalanceStatus::completed)
    return refuse(fmt::format(
        "cannot check that the bricks are empty; see {0}-rebalance.log. Bring them online, check "
        "that with 'gluster volume status {0}', and commit again",
        volume));
  const std::lock_guard lock(changing_);
  const auto entry = entries_.find(volume);
  // For files that the task has skipped, its own report has the reasons.
  if (entry != entries_.end() && (entry->second.task.counts.skipped == 0) != (found.skipped == 0)) {
    RebalanceTask& task = entry->second.task;
    task.counts.skipped = found.skipped;
    task.counts.remaining = found.remaining;
    save(volume, task);
  }
  return found.skipped == 0;
}

/// Stops the job processes and examinations that a killed glusterd left running.
void Rebalances::end_orphaned_jobs() {
  const std::lock_guard lock(changing_);
  std::vector<std::string> volumes;
  for (const auto& [volume, record] : cluster_.state().volumes)
    if (!is_running(volume)) volumes.push_back(volume);
  for (const std::string& volume : volumes) {
    jobs_.end_unknown(volume);
    RebalanceProcess(lane_, settings_, spec_of_examination(volume)).end();
  }
}

void Rebalances::supervise() {
  end_orphaned_jobs();
  for (std::uint64_t poll = 1; !is_closing_; ++poll) {
    std::vector<std::string> volumes;
    for (const auto& [volume, entry] : entries_)
      if (entry.task.is_running()) volumes.push_back(volume);
    for (const std::string& volume : volumes) {
      const std::lock_guard lock(changing_);
      if (is_closing_ || !is_running(volume)) continue;
      if (poll % polls_per_save == 0) save(volume, entries_.at(volume).task);
      if (ask(volume, false)) continue;
      process_of(volume).ensure_running();
      ask(volume, false);
    }
    jobs_.end_abandoned();
    await_wake(lane_.now() + poll_interval);
  }
}

void Rebalances::close() {
  Component::close();
  const std::lock_guard lock(changing_);
  jobs_.close();
  for (auto& [volume, entry] : entries_)
    if (entry.process) entry.process->disconnect();
}

}  // namespace ashlar::glusterd
