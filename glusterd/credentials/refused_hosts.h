// Finds the hosts that volumes refuse, for `gluster health`, `doctor` and `peer ok-to-stop`. All
// functions suspend.
#pragma once

#include <vector>

#include "glusterd/commands/services.h"

namespace ashlar::glusterd {

/// Returns a finding for each started volume that has refused hosts on this node. It is a problem
/// if the volume has been upgraded without a decision on its clients, and otherwise a note.
std::vector<Finding> find_refused_hosts(Services& services);

/// The handler of op::node_refused_hosts, which returns the problems among these findings.
Outcome<nlohmann::json> report_refused_hosts(Services& services, const Fields& fields);

/// Returns the problems of all connected nodes.
std::vector<Finding> survey_refused_hosts(Services& services);

}  // namespace ashlar::glusterd
