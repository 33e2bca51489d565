// What the console's page of a volume shows in addition to the health report.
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

}  // namespace ashlar::glusterd
