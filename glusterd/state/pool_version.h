// The pool version, which keeps a pool consistent during a rolling upgrade. Each node publishes the
// highest version that it implements, and no node proposes a command that some member cannot apply.
// See docs/internals/consensus.md.
#pragma once

#include "glusterd/state/state.h"

namespace ashlar::glusterd {

/// The version of the previous release. A pool with an older node accepts no command, and such a
/// node cannot join. Its links are not refused, because after an upgrade of all nodes at once, the
/// member list has the old versions until the nodes have elected a leader.
inline constexpr std::uint32_t pool_version_min = 7;

/// The lowest pool version whose nodes apply the command as this release does.
std::uint32_t required_pool_version(const Command& command);

/// The version of the oldest node in the pool.
std::uint32_t pool_version(const ClusterState& state);

/// The names of the peers whose version is below `version`, separated by commas.
std::string peers_older_than(const ClusterState& state, std::uint32_t version);

/// errors  a peer is too old for the command; the message names it
Outcome<Void> check_pool_version(const ClusterState& state, const Command& command);

}  // namespace ashlar::glusterd
