// A task that moves data, and how far it has come.
#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "core/gfid.h"
#include "core/result.h"

namespace ashlar::glusterd {

enum class RebalanceStatus { not_started, in_progress, stopped, completed, failed };
/// As in node_state.info and in `info` files.
enum class RebalanceOp { none = 0, remove_brick = 9, rebalance = 19 };
/// What the process shall do. source  `spec/glusterd.md` §14
enum class RebalanceCommand { none = 0, start = 1, fix_layout = 4, start_force = 5 };

struct RebalanceCounts {
  std::uint64_t files = 0, bytes = 0, scanned = 0, failures = 0, skipped = 0;
  double run_time_s = 0;
  std::uint64_t time_left_s = 0;  // 0: unknown

  /// Adds the work of a process that ran before. What that one looked at and left, this one meets again.
  void add_earlier(const RebalanceCounts& earlier);
};

/// What the process of a node says of itself.
struct RebalanceProgress {
  RebalanceStatus status = RebalanceStatus::in_progress;
  RebalanceCounts counts;

  bool is_running() const { return status == RebalanceStatus::in_progress; }
};

/// In the form of docs/internals/cli-protocol.md, and back. errors  inval: a field is missing or wrong
nlohmann::json progress_json(const RebalanceProgress& progress);
Result<RebalanceProgress> read_progress(const nlohmann::json& json);

/// The files that lie on one node.
struct NodeJob {
  Gfid node;
  RebalanceProgress progress;
};

/// Where a volume is on several nodes each moves its share first. Then one process goes through the whole volume, and its
/// outcome is the task's (docs/internals/migration.md).
struct RebalanceTask {
  RebalanceOp op = RebalanceOp::none;
  RebalanceCommand command = RebalanceCommand::none;
  RebalanceStatus status = RebalanceStatus::not_started;
  Gfid id;
  std::vector<std::string> bricks;  // that are to go, "HOST:/path"
  RebalanceCounts counts;           // of the crawl of the whole volume
  std::vector<NodeJob> jobs;

  /// As operators see it: number and words; those of fix-layout are its own.
  /// source  `spec/cli.md` §27
  int shown_status() const;
  std::string shown_text() const;
  bool is_running() const { return status == RebalanceStatus::in_progress; }
  bool has_running_jobs() const;
  /// What each node has done; `coordinator`, which has the task, comes last.
  std::vector<NodeJob> by_node(const Gfid& coordinator) const;
  RebalanceCounts total() const;
};

/// The text of node_state.info, and back. errors  inval: a line is damaged, and which
std::string print_node_state(const RebalanceTask& task);
Result<RebalanceTask> parse_node_state(const std::string& text, const std::string& file);

}  // namespace ashlar::glusterd
