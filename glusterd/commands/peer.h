#pragma once

#include <cstdint>
#include <string>

namespace ashlar::glusterd {

/// "Peer in Cluster" for 3, …   source  `spec/cli.md` §9
std::string peer_state_text(std::uint32_t state);

}  // namespace ashlar::glusterd
