// Starts, polls and stops this node's rebalance jobs at the coordinator's request. The JSON keys in
// this file are part of the protocol between nodes and must not change.
#include "glusterd/rebalance/node_jobs.h"

#include <fmt/format.h>

#include <mutex>

#include "glusterd/pool/links.h"
#include "glusterd/state/json_text.h"

namespace ashlar::glusterd {

cli_protocol::Request job_request(const Volume& volume, const RebalanceTask& task,
                                  const Gfid& coordinator, JobAction action) {
  return {.op = std::string(pool_op::rebalance_job),
          .args = {{"volname", volume.name},
                   {"version", volume.version},
                   {"task_id", task.id.text()},
                   {"lead", coordinator.text()},
                   {"force", task.command == RebalanceCommand::start_force},
                   {"stops", action != JobAction::work},
                   {"at_once", action == JobAction::end}},
          .command = ""};
}

Outcome<RebalanceProgress> NodeJobs::serve_request(const nlohmann::json& args) {
  using Part = RebalanceSpec::Part;
  const Gfid node = cluster_.state().node;
  const RebalanceSpec spec{
      .volume = text_in(args, "volname"),
      .node = node,
      .task = Gfid::parse(text_in(args, "task_id")).value_or(Gfid::null()),
      .command = flag_in(args, "force") ? RebalanceCommand::start_force : RebalanceCommand::start,
      .part = text_in(args, "lead") == node.text() ? Part::coordinator_job : Part::peer_job};
  const bool stops = flag_in(args, "stops");
  const std::lock_guard lock(changing_);
  if (const auto found = jobs_.find(spec.volume);
      found == jobs_.end() || found->second.process->spec().task != spec.task) {
    if (stops) return refuse("this node has no job in that rebalance");
    TRY_VOID(begin(spec, number_in(args, "version")));
  }
  Job& job = jobs_.at(spec.volume);
  job.asked_at = lane_.now();
  RebalanceProcess& process = *job.process;
  if (!process.progress().is_running()) return process.progress();
  if (!stops) process.ensure_running();
  const bool has_answered = process.ask(stops);
  RebalanceProgress progress = process.progress();
  if (stops && (!has_answered || flag_in(args, "at_once"))) {
    drop(spec.volume);
    progress.status = RebalanceStatus::stopped;
    return progress;
  }
  if (!has_answered) return refuse("the rebalance process does not respond");
  // A finished process must exit, or it would start over with the next graph change.
  if (!progress.is_running()) process.end();
  return progress;
}

/// Requires the coordinator's volume version. With an older one, the process would place files on
/// bricks that are being removed.
Outcome<Void> NodeJobs::begin(const RebalanceSpec& spec, std::uint64_t version) {
  if (is_closed_) return refuse("glusterd is shutting down");
  TRY(const VolumeRecord* record, cluster_.state().get(spec.volume));
  if (record->volume.version < version)
    return refuse(
        fmt::format("this node has not yet received the latest change of volume {}", spec.volume));
  drop(spec.volume);
  Job& job = jobs_[spec.volume];
  job = {std::make_unique<RebalanceProcess>(lane_, settings_, spec), lane_.now()};
  return or_refuse(job.process->start());
}

std::optional<RebalanceTask> NodeJobs::find(const std::string& volume) const {
  const auto found = jobs_.find(volume);
  if (found == jobs_.end() || !found->second.process->progress().is_running()) return std::nullopt;
  const RebalanceProcess& process = *found->second.process;
  return RebalanceTask{.status = RebalanceStatus::in_progress,
                       .id = process.spec().task,
                       .counts = process.progress().counts};
}

void NodeJobs::drop(const std::string& volume) {
  if (const auto job = jobs_.extract(volume))
    job.mapped().process->end();
  else
    RebalanceProcess(lane_, settings_, {.volume = volume, .node = cluster_.state().node}).end();
}

void NodeJobs::end(const std::string& volume) {
  const std::lock_guard lock(changing_);
  drop(volume);
}

void NodeJobs::end_unknown(const std::string& volume) {
  const std::lock_guard lock(changing_);
  if (!jobs_.contains(volume)) drop(volume);
}

void NodeJobs::end_abandoned() {
  const std::lock_guard lock(changing_);
  std::vector<std::string> volumes;
  for (const auto& [volume, job] : jobs_)
    if (is_closed_ || lane_.now() - job.asked_at > std::chrono::seconds(30))
      volumes.push_back(volume);
  for (const std::string& volume : volumes) drop(volume);
}

void NodeJobs::close() {
  is_closed_ = true;
  end_abandoned();
}

}  // namespace ashlar::glusterd
