// Sums up and converts the progress of rebalance tasks.
#include "glusterd/rebalance/task.h"

#include <algorithm>

#include "protocol/cluster/remaining_files.h"

namespace ashlar::glusterd {

void RebalanceCounts::add_earlier(const RebalanceCounts& earlier) {
  files += earlier.files;
  bytes += earlier.bytes;
  scanned = std::max(scanned, earlier.scanned);
  run_time_s += earlier.run_time_s;
}

void RebalanceCounts::keep_at_least(const RebalanceCounts& earlier) {
  files = std::max(files, earlier.files);
  bytes = std::max(bytes, earlier.bytes);
  scanned = std::max(scanned, earlier.scanned);
  run_time_s = std::max(run_time_s, earlier.run_time_s);
}

nlohmann::json progress_json(const RebalanceProgress& progress) {
  const RebalanceCounts& counts = progress.counts;
  nlohmann::json json = {{"status", static_cast<int>(progress.status)},
                         {"files", counts.files},
                         {"size", counts.bytes},
                         {"lookups", counts.scanned},
                         {"failures", counts.failures},
                         {"skipped", counts.skipped},
                         {"runtime", counts.run_time_s},
                         {"time_left", counts.time_left_s}};
  if (counts.percent > 0) json["percent"] = counts.percent;
  if (!counts.awaited.empty()) json["awaited"] = counts.awaited;
  return json;
}

Result<RebalanceProgress> read_progress(const nlohmann::json& json) {
  try {
    const int status = json.at("status");
    if (status < 0 || status > static_cast<int>(RebalanceStatus::failed))
      return fail(Errno::inval, "glusterd", "unknown rebalance status " + std::to_string(status));
    // A process that is still waiting for its bricks counts as in progress.
    return RebalanceProgress{
        .status = std::max(static_cast<RebalanceStatus>(status), RebalanceStatus::in_progress),
        .counts = {.files = json.at("files"),
                   .bytes = json.at("size"),
                   .scanned = json.at("lookups"),
                   .failures = json.at("failures"),
                   .skipped = json.at("skipped"),
                   .run_time_s = json.at("runtime"),
                   .time_left_s = json.at("time_left"),
                   .remaining = json.value("remaining", ""),
                   .percent = json.value("percent", std::uint64_t{0}),
                   .awaited = json.value("awaited", "")}};
  } catch (const nlohmann::json::exception& error) {
    return fail(Errno::inval, "glusterd", error.what());
  }
}

int RebalanceTask::shown_status() const {
  if (reset != RebalanceReset::none) return static_cast<int>(reset);
  const bool is_layout = command == RebalanceCommand::fix_layout;
  return static_cast<int>(status) + (is_layout && status != RebalanceStatus::not_started ? 4 : 0);
}

std::string RebalanceTask::shown_text() const {
  if (reset == RebalanceReset::replace_brick) return "reset due to replace-brick";
  if (reset == RebalanceReset::reset_brick) return "reset due to reset-brick";
  constexpr const char* words[] = {"not started", "in progress", "stopped", "completed", "failed"};
  const bool is_layout = shown_status() > 4;
  return std::string(is_layout ? "fix-layout " : "") + words[static_cast<int>(status)];
}

bool RebalanceTask::has_running_jobs() const {
  return is_running() &&
         std::ranges::any_of(jobs, &RebalanceProgress::is_running, &NodeJob::progress);
}

RebalanceCounts RebalanceTask::total() const {
  RebalanceCounts of_jobs;
  for (const NodeJob& job : jobs) {
    const RebalanceCounts& one = job.progress.counts;
    of_jobs.files += one.files;
    of_jobs.bytes += one.bytes;
    of_jobs.scanned += one.scanned;
    of_jobs.run_time_s = std::max(of_jobs.run_time_s, one.run_time_s);
    of_jobs.percent += job.progress.is_running() ? one.percent : 100;
    if (!job.progress.is_running()) continue;
    of_jobs.time_left_s = std::max(of_jobs.time_left_s, one.time_left_s);
    if (!one.awaited.empty()) of_jobs.awaited = one.awaited;
  }
  if (!jobs.empty()) of_jobs.percent /= jobs.size();
  if (has_running_jobs()) return of_jobs;
  RebalanceCounts all = counts;
  all.add_earlier(of_jobs);
  return all;
}

/// The final crawl retries the files that a job left behind, and only then do they count as failed
/// or skipped. Every node is shown with the status of the whole task.
std::vector<NodeJob> RebalanceTask::by_node(const Gfid& coordinator) const {
  std::vector<NodeJob> nodes;
  RebalanceCounts rest = total();
  for (const NodeJob& job : jobs) {
    if (job.node == coordinator) continue;
    const RebalanceCounts& one = job.progress.counts;
    const RebalanceCounts shown{.files = one.files,
                                .bytes = one.bytes,
                                .scanned = one.scanned,
                                .run_time_s = one.run_time_s};
    nodes.push_back({job.node, {status, shown}});
    rest.files -= one.files;
    rest.bytes -= one.bytes;
    rest.scanned -= one.scanned;
  }
  nodes.push_back({coordinator, {status, rest}});
  return nodes;
}

nlohmann::json rebalance_report(const Gfid& coordinator, const RebalanceTask& task) {
  nlohmann::json nodes = nlohmann::json::array();
  for (const NodeJob& job : task.by_node(coordinator)) {
    nlohmann::json node = progress_json(job.progress);
    node.update({{"name", job.node.text()},
                 {"id", job.node.text()},
                 {"status", task.shown_status()},
                 {"status_str", task.shown_text()}});
    nodes.push_back(std::move(node));
  }
  const bool moves_files = task.command != RebalanceCommand::fix_layout;
  nlohmann::json all = {
      {"task_id", task.id.text()}, {"fix_layout", !moves_files}, {"nodes", std::move(nodes)}};
  if (const RebalanceCounts total = task.total();
      task.is_running() && moves_files && total.run_time_s > 0)
    all["rate"] = {{"files", static_cast<double>(total.files) / total.run_time_s},
                   {"bytes", static_cast<double>(total.bytes) / total.run_time_s}};
  for (const auto& [reason, group] : remaining_files::decode(task.total().remaining)) {
    const remaining_files::ReasonText& text = remaining_files::text_of(reason);
    all["remaining"].push_back({{"reason", text.code},
                                {"files", group.files},
                                {"paths", group.paths},
                                {"text", remaining_files::summary(reason, group)},
                                {"remedy", text.remedy}});
  }
  return all;
}

}  // namespace ashlar::glusterd
