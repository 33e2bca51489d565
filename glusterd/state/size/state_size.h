// The size of the configuration, which decides how it is stored and whether nodes of earlier
// releases can receive it. See docs/internals/consensus.md.
#pragma once

#include <cstddef>

#include "glusterd/state/state.h"

namespace ashlar::glusterd {

/// The first pool version whose nodes receive a configuration of any size.
inline constexpr std::uint32_t large_state_version = 5;

/// Whether the catalog is written in the forms that only large_state_version can read. That is the
/// case if it is large and no node of the pool is older.
bool has_large_catalog(const ClusterState& state);

/// Estimates the bytes that the volumes and snapshots take in a message to an older node.
std::size_t estimate_sent_bytes(const ClusterState& state);

/// errors  the command would make the configuration too large for an older node of the pool
Outcome<Void> check_state_size(const ClusterState& state, const Command& command);

}  // namespace ashlar::glusterd
