// GlusterFS's names for peer states.
#pragma once

#include <cstdint>
#include <string>

#include "glusterd/state/command_error.h"

namespace ashlar::glusterd {

/// Returns the name of a peer state, such as "Peer in Cluster" for 3.
std::string peer_state_text(std::uint32_t state);

/// The error for a command that needs a disconnected peer; see Pool::is_reinstalled.
std::unexpected<CommandError> not_connected(const std::string& host, bool is_reinstalled);

}  // namespace ashlar::glusterd
