// Doctor check of failure domains: sets that the loss of one rack or zone would stop.
#include <fmt/format.h>

#include <span>
#include <string>

#include "glusterd/commands/checks/failure_domains.h"
#include "glusterd/doctor/checks.h"

namespace ashlar::glusterd {

void check_failure_domains(const ClusterState& state, Findings& findings) {
  const std::string kind = failure_domain(state);
  if (kind == "host") return;
  for (const auto& [name, record] : state.volumes)
    for (const std::span<const Brick> set : brick_sets(record.volume))
      if (const Outcome<Void> spread = check_set_domains(state, record.volume, set); !spread)
        findings.about(name).warning(
            coded("failure-domain"), fmt::format("volume {}: {}", name, spread.error().text),
            fmt::format("Check the labels with 'gluster peer label', and move a brick "
                        "to another {} with 'gluster volume replace-brick'",
                        kind));
  findings.otherwise_good("placement", fmt::format("no {} holds too many bricks of a set", kind));
}

}  // namespace ashlar::glusterd
