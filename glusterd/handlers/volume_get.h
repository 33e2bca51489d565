// The effective values of options, as volume get and get-state show them.
#pragma once

#include <nlohmann/json.hpp>

#include "glusterd/state/state.h"

namespace ashlar::glusterd {

/// Every option of `volume`, or the cluster-wide ones when it is nullptr, as a list of
/// {"name", "value" (null: none), "is_default"}.
nlohmann::json shown_options(const ClusterState& state, const Volume* volume);

}  // namespace ashlar::glusterd
