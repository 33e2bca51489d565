// RebalanceTask: a rebalance or remove-brick task and its progress.
#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "core/gfid.h"
#include "core/result.h"

namespace ashlar::glusterd {

enum class RebalanceStatus { not_started, in_progress, stopped, completed, failed };
/// The values are those of `rebalance_op` in node_state.info.
enum class RebalanceOp { none = 0, remove_brick = 9, rebalance = 19 };
/// The values are those of distribute's option `rebalance-cmd`.
enum class RebalanceCommand {
  none = 0,
  start = 1,
  fix_layout = 4,
  start_force = 5,
  class_run = 16,
  class_dry_run = 17,
  class_directory = 18,
  examine = 19,
};

/// The command that has voided the result of a rebalance. The values are GlusterFS's status codes.
enum class RebalanceReset { none = 0, replace_brick = 9, reset_brick = 10 };

struct RebalanceCounts {
  std::uint64_t files = 0, bytes = 0, scanned = 0, failures = 0, skipped = 0;
  double run_time_s = 0;
  std::uint64_t time_left_s = 0;  // 0: unknown
  std::string remaining = {};     // as protocol/cluster/remaining_files.h encodes them
  /// These two describe the running process, and are not stored.
  std::uint64_t percent = 0;
  std::string awaited = {};  // a subvolume that is down

  /// Adds the counts of an earlier process. Files that it scanned, skipped or failed on are not
  /// added, because this process visits them again or has their counts from its checkpoint.
  void add_earlier(const RebalanceCounts& earlier);
  /// Keeps the counts from falling below those of an earlier report. A restarted process reports
  /// zeros until it has read its checkpoint.
  void keep_at_least(const RebalanceCounts& earlier);
};

/// The status that a rebalance process reports.
struct RebalanceProgress {
  RebalanceStatus status = RebalanceStatus::in_progress;
  RebalanceCounts counts;

  bool is_running() const { return status == RebalanceStatus::in_progress; }
};

/// Convert to and from the JSON form in docs/internals/cli-protocol.md.
/// errors  inval: a field is missing or invalid
nlohmann::json progress_json(const RebalanceProgress& progress);
Result<RebalanceProgress> read_progress(const nlohmann::json& json);

/// The migration of the files that are stored on one node.
struct NodeJob {
  Gfid node;
  RebalanceProgress progress;
};

/// If the volume spans several nodes, each first runs a job. Then one process crawls the whole
/// volume, and its result is the result of the task (docs/internals/migration.md).
struct RebalanceTask {
  RebalanceOp op = RebalanceOp::none;
  RebalanceCommand command = RebalanceCommand::none;
  RebalanceStatus status = RebalanceStatus::not_started;
  Gfid id;
  std::vector<std::string> bricks;  // being removed, as "HOST:/path"
  RebalanceCounts counts;           // of the crawl of the whole volume
  std::vector<NodeJob> jobs;
  RebalanceReset reset = RebalanceReset::none;

  /// The status code and text that the CLI shows. fix-layout has its own codes, 5 to 8.
  int shown_status() const;
  std::string shown_text() const;
  bool is_running() const { return status == RebalanceStatus::in_progress; }
  bool has_running_jobs() const;
  /// The progress of each node. The coordinator comes last.
  std::vector<NodeJob> by_node(const Gfid& coordinator) const;
  RebalanceCounts total() const;
};

/// The reply that shows a task's progress. It names nodes by UUID, which the node that has received
/// the command replaces with host names.
nlohmann::json rebalance_report(const Gfid& coordinator, const RebalanceTask& task);

/// Print and parse node_state.info.
/// errors  inval: a line is damaged, which the message names
std::string print_node_state(const RebalanceTask& task);
Result<RebalanceTask> parse_node_state(const std::string& text, const std::string& file);

/// Whether the last task in node_state.info migrated files, and was stopped or has failed.
/// GlusterFS keeps the status of a stopped task, but nothing else that parse_node_state() needs.
/// errors  as parse_node_state
Result<bool> has_migration_ended_early(const std::string& text, const std::string& file);

}  // namespace ashlar::glusterd
