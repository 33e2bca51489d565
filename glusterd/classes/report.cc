// Checks that class runs do not keep failing, and presents the classes in the console.
#include <fmt/format.h>

#include <optional>

#include "glusterd/classes/classes.h"
#include "glusterd/commands/reporting.h"

namespace ashlar::glusterd {

void StorageClasses::check(Services& services, const NodeFacts&, Findings& all) {
  for (const auto& [name, record] : services.cluster.state().volumes) {
    const std::optional<ClassRun> run = services.rebalances.class_runs.find(name);
    if (!run || run->failed_runs < 2) continue;
    all.about(name).warning(
        coded("class-runs-failing"),
        fmt::format("the last {} class runs of volume {} have failed", run->failed_runs, name),
        fmt::format("See {0}-classes.log on {1}, remove the cause, and run 'gluster volume class "
                    "{0} start'",
                    name, record.volume.bricks.front().host));
  }
}

Outcome<nlohmann::json> StorageClasses::volume_section(Services& services,
                                                       const VolumeRecord& record) {
  return listed_by(services, cli_protocol::op::volume_class_list,
                   {{"volname", record.volume.name}, {"fresh", false}});
}

}  // namespace ashlar::glusterd
