// Requests that glusterd sends to a receiver. Each runs a short-lived graph in glusterd's process.
#pragma once

#include <cstdint>

#include "glusterd/settings.h"
#include "glusterd/state/state.h"

namespace ashlar::glusterd {

/// Connects to the secondary as a worker would, and returns the id of its volume. Suspends.
/// errors  it cannot be reached, or would refuse this primary
Outcome<Gfid> probe_secondary(const Settings& settings, const Volume& primary,
                              const GeorepTarget& target);

/// Makes all receivers of the volume refuse their workers, and moves the parked objects to
/// /georep-lost+found. Returns their number. Suspends.
Outcome<std::int64_t> close_secondary(const Settings& settings, const VolumeRecord& secondary);

}  // namespace ashlar::glusterd
