// Host names are not case-sensitive, but the configuration identifies a brick by its exact name.
#pragma once

#include "glusterd/state/state.h"
#include "protocol/cli_protocol.h"

namespace ashlar::glusterd {

/// Returns the request with each "HOST:/path" spelled as the volume spells it. A new brick gets the
/// first spelling of its host in the volume or in the request.
cli_protocol::Request with_stored_brick_names(const ClusterState& state,
                                              cli_protocol::Request request);

}  // namespace ashlar::glusterd
