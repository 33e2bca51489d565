// Prints and parses node_state.info, which stores a volume's rebalance task.
#include <fmt/format.h>

#include "glusterd/rebalance/task.h"
#include "glusterd/state/key_values.h"

namespace ashlar::glusterd {
namespace {

void add_counts(KeyValues& pairs, const std::string& prefix, const RebalanceCounts& counts) {
  pairs.emplace_back(prefix + "rebalanced-files", std::to_string(counts.files));
  pairs.emplace_back(prefix + "size", std::to_string(counts.bytes));
  pairs.emplace_back(prefix + "scanned", std::to_string(counts.scanned));
  pairs.emplace_back(prefix + "failures", std::to_string(counts.failures));
  pairs.emplace_back(prefix + "skipped", std::to_string(counts.skipped));
  pairs.emplace_back(prefix + "run-time", fmt::format("{:.6f}", counts.run_time_s));
  if (!counts.remaining.empty()) pairs.emplace_back(prefix + "remaining", counts.remaining);
}

Result<RebalanceCounts> read_counts(const KeyValues& pairs, const std::string& prefix,
                                    const std::string& file) {
  const std::uint64_t none = 0;
  const auto number = [&](const char* key) {
    return number_value(pairs, prefix + key, file, UINT64_MAX, &none);
  };
  RebalanceCounts counts;
  TRY(counts.files, number("rebalanced-files"));
  TRY(counts.bytes, number("size"));
  TRY(counts.scanned, number("scanned"));
  TRY(counts.failures, number("failures"));
  TRY(counts.skipped, number("skipped"));
  if (const std::string* run_time = find_value(pairs, prefix + "run-time"))
    counts.run_time_s = std::strtod(run_time->c_str(), nullptr);
  if (const std::string* remaining = find_value(pairs, prefix + "remaining"))
    counts.remaining = *remaining;
  return counts;
}

/// The key prefix of a per-node job. It is stored on disk and must not change. GlusterFS has no
/// such keys.
std::string job_prefix(std::size_t index) { return fmt::format("share{}.", index + 1); }

Result<std::vector<NodeJob>> read_jobs(const KeyValues& pairs, const std::string& file) {
  std::vector<NodeJob> jobs;
  for (;;) {
    const std::string prefix = job_prefix(jobs.size());
    const std::string* node = find_value(pairs, prefix + "node");
    if (node == nullptr) return jobs;
    const auto uuid = Gfid::parse(*node);
    if (!uuid)
      return fail(Errno::inval, "glusterd",
                  fmt::format("{}: {}node is not a valid UUID", file, prefix));
    TRY(const std::uint64_t status, number_value(pairs, prefix + "status", file, 4));
    TRY(const RebalanceCounts counts, read_counts(pairs, prefix, file));
    jobs.push_back({*uuid, {static_cast<RebalanceStatus>(status), counts}});
  }
}

}  // namespace

std::string print_node_state(const RebalanceTask& task) {
  KeyValues pairs;
  const auto add = [&](const std::string& key, std::uint64_t value) {
    pairs.emplace_back(key, std::to_string(value));
  };
  add("rebalance_status", static_cast<std::uint64_t>(task.command));
  add("status", static_cast<std::uint64_t>(task.shown_status()));
  add("rebalance_op", static_cast<std::uint64_t>(task.op));
  pairs.emplace_back("rebalance-id", task.id.text());
  for (std::size_t i = 0; i < task.bricks.size(); ++i)
    pairs.emplace_back(fmt::format("brick{}", i + 1), task.bricks[i]);
  if (!task.bricks.empty()) add("count", task.bricks.size());
  add_counts(pairs, "", task.counts);
  for (std::size_t i = 0; i < task.jobs.size(); ++i) {
    const NodeJob& job = task.jobs[i];
    pairs.emplace_back(job_prefix(i) + "node", job.node.text());
    add(job_prefix(i) + "status", static_cast<std::uint64_t>(job.progress.status));
    add_counts(pairs, job_prefix(i), job.progress.counts);
  }
  return print_key_values(pairs);
}

Result<RebalanceTask> parse_node_state(const std::string& text, const std::string& file) {
  TRY(const KeyValues pairs, parse_key_values(text, file));
  const std::uint64_t none = 0;
  RebalanceTask task;
  TRY(const std::uint64_t op, number_value(pairs, "rebalance_op", file, 255, &none));
  if (op == static_cast<std::uint64_t>(RebalanceOp::rebalance)) task.op = RebalanceOp::rebalance;
  if (op == static_cast<std::uint64_t>(RebalanceOp::remove_brick))
    task.op = RebalanceOp::remove_brick;
  if (task.op == RebalanceOp::none) return task;
  TRY(const std::uint64_t command, number_value(pairs, "rebalance_status", file, 255, &none));
  task.command = command == 4   ? RebalanceCommand::fix_layout
                 : command == 5 ? RebalanceCommand::start_force
                                : RebalanceCommand::start;
  TRY(const std::uint64_t status, number_value(pairs, "status", file, 10, &none));
  if (status > 8) task.reset = static_cast<RebalanceReset>(status);
  task.status = status > 8 ? RebalanceStatus::completed
                           : static_cast<RebalanceStatus>(status > 4 ? status - 4 : status);
  if (const std::string* id = find_value(pairs, "rebalance-id"))
    task.id = Gfid::parse(*id).value_or(Gfid::null());
  TRY(const std::uint64_t bricks, number_value(pairs, "count", file, 65536, &none));
  for (std::uint64_t i = 1; i <= bricks; ++i)
    if (const std::string* brick = find_value(pairs, fmt::format("brick{}", i)))
      task.bricks.push_back(*brick);
  TRY(task.counts, read_counts(pairs, "", file));
  TRY(task.jobs, read_jobs(pairs, file));
  return task;
}

Result<bool> has_migration_ended_early(const std::string& text, const std::string& file) {
  TRY(const KeyValues pairs, parse_key_values(text, file));
  const std::uint64_t none = 0;
  TRY(const std::uint64_t status, number_value(pairs, "status", file, 10, &none));
  return status == static_cast<std::uint64_t>(RebalanceStatus::stopped) ||
         status == static_cast<std::uint64_t>(RebalanceStatus::failed);
}

}  // namespace ashlar::glusterd
