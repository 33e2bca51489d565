// Adds notes to the reply of any command that makes one feature of a volume switch another off.
#pragma once

#include <optional>

#include "glusterd/state/state.h"
#include "protocol/cli_protocol.h"
#include "volfiles/feature_exclusions.h"

namespace ashlar::glusterd {

/// Returns nothing if the request names no existing volume.
std::optional<VolumeFeatures> features_of(const ClusterState& state,
                                          const cli_protocol::Request& request);

/// before  what features_of() returned before the request ran
void add_exclusion_notes(const std::optional<VolumeFeatures>& before, const ClusterState& state,
                         const cli_protocol::Request& request, cli_protocol::Reply& reply);

}  // namespace ashlar::glusterd
