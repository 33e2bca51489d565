// Requests that glusterd sends to a receiver. Each runs a short-lived graph in glusterd's process.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "glusterd/settings.h"
#include "glusterd/state/state.h"

namespace ashlar::glusterd {

/// If `error` says that the secondary's glusterd has answered but runs no receiver, returns the
/// possible reasons.
std::optional<std::string> explain_missing_receiver(const GeorepTarget& target,
                                                    std::string_view error);

/// Connects to the secondary as a worker would, and returns the id of its volume. Suspends.
/// errors  it cannot be reached, or would refuse this primary
Outcome<Gfid> probe_secondary(const Settings& settings, const Volume& primary,
                              const GeorepTarget& target);

/// Makes all receivers of the volume refuse their workers, and moves the parked objects to
/// /georep-lost+found. Returns their number. Suspends.
Outcome<std::int64_t> close_secondary(const Settings& settings, const VolumeRecord& secondary);

}  // namespace ashlar::glusterd
