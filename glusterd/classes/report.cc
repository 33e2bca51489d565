// Doctor check of storage classes: runs that keep failing.
#include <fmt/format.h>

#include <optional>

#include "glusterd/doctor/checks.h"

namespace ashlar::glusterd {

void check_class_runs(const Services& services, Findings& findings) {
  for (const auto& [name, record] : services.cluster.state().volumes) {
    const std::optional<ClassRun> run = services.rebalances.class_runs.find(name);
    if (!run || run->failed_runs < 2) continue;
    findings.about(name).warning(
        coded("class-runs-failing"),
        fmt::format("the last {} class runs of volume {} have failed", run->failed_runs, name),
        fmt::format("See {0}-classes.log on {1}, remove the cause, and run 'gluster volume class "
                    "{0} start'",
                    name, record.volume.bricks.front().host));
  }
}

}  // namespace ashlar::glusterd
