// GlusterFS's names for peer states.
#pragma once

#include <cstdint>
#include <string>

namespace ashlar::glusterd {

/// Returns the name of a peer state, such as "Peer in Cluster" for 3.
std::string peer_state_text(std::uint32_t state);

}  // namespace ashlar::glusterd
