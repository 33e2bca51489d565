// Doctor check of rebalances, brick removals and class runs: files that they have left behind.
#include <fmt/format.h>

#include <optional>
#include <string>

#include "glusterd/doctor/checks.h"
#include "protocol/cluster/remaining_files.h"

namespace ashlar::glusterd {
namespace {

/// kind     what the task is called
/// command  the words after "gluster volume" that start it again
void report_remaining_files(const std::string& volume, const RebalanceTask& task,
                            std::string_view kind, const std::string& command, Findings& findings) {
  if (task.is_running()) return;
  for (const auto& [reason, group] : remaining_files::decode(task.counts.remaining))
    findings.about(volume).warning(coded("files-remain"),
                                   fmt::format("after the {} of volume {}, {}", kind, volume,
                                               remaining_files::summary_with_paths(reason, group)),
                                   fmt::format("{}. Then run 'gluster volume {} start' again",
                                               remaining_files::text_of(reason).remedy, command));
}

}  // namespace

void check_remaining_files(const Services& services, Findings& findings) {
  for (const auto& [name, record] : services.cluster.state().volumes) {
    if (const std::optional<RebalanceTask> task = services.rebalances.find(name)) {
      const std::string kind = task->op == RebalanceOp::remove_brick ? "remove-brick" : "rebalance";
      std::string command = fmt::format("{} {}", kind, name);
      for (const std::string& brick : task->bricks) command.append(" ").append(brick);
      report_remaining_files(name, *task, kind, command, findings);
    }
    if (const std::optional<ClassRun> run = services.rebalances.class_runs.find(name);
        run && !run->is_dry())
      report_remaining_files(name, run->task, "class run", "class " + name, findings);
  }
}

}  // namespace ashlar::glusterd
