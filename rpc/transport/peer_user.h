// Finds out which user of this host is at the other end of a connection.
#pragma once

#include <sys/types.h>

#include <optional>

#include "core/storage/files.h"
#include "rpc/transport/socket_address.h"

namespace ashlar {

/// The user who created the other end of a connected unix or TCP socket, as the kernel knows it.
/// Empty when that end is on another host or in another network namespace, or has been closed.
/// Suspends on kernels without sock_diag(7).
std::optional<uid_t> peer_user(const Descriptor& connected);

/// The owner of the open TCP socket that is bound to `from` and connected to `to`, according to
/// /proc/net/tcp and tcp6. Blocks.
/// cost  reads a line for every TCP socket of the host
std::optional<uid_t> tcp_owner_in_proc(const SocketAddress& from, const SocketAddress& to);

}  // namespace ashlar
