// What the console's pages of a volume and a node show in addition to the health report.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

#include "glusterd/state/command_error.h"

namespace ashlar::glusterd {

struct Services;

/// Returns the object that docs/reference/console-api.md describes. A section that cannot be
/// collected has the member `error`, and does not fail the others. Suspends.
/// errors  the volume does not exist
Outcome<nlohmann::json> volume_details(Services& services, const std::string& name);

/// Returns the S3 gateways and geo-replication sessions that belong to the node. Suspends.
nlohmann::json node_details(Services& services, const std::string& uuid, const std::string& name);

}  // namespace ashlar::glusterd
