// How bricks find the clients whose graph lacks a new brick (docs/internals/generations.md).
#pragma once

#include <cstdint>

#include "core/keys.h"

namespace ashlar::late_clients {

/// In a SETVOLUME request: the names of the graph's protocol/client translators, separated by
/// spaces. Unlike the generation, they cannot change during a connection.
inline constexpr KeyName graph_bricks{"ashlar.graph-bricks"};
/// In a SETVOLUME request: the number of bricks in the replica set, without a thin arbiter.
inline constexpr KeyName replica_count{"ashlar.replica-count"};
/// An xattr of the brick's root: the bricks of its set, and when they were added.
inline constexpr KeyName replicas_xattr{"trusted.ashlar.replicas"};
/// Asks a brick for a client with an earlier generation that lacks one of the request's
/// `graph_bricks`. If there is one, the reply has its address under `address`.
inline constexpr std::uint32_t query_ipc = 0x414c4301;
inline constexpr KeyName address{"ashlar.late-client"};

}  // namespace ashlar::late_clients
