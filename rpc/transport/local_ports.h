// LocalPorts: chooses the local port of an outgoing TCP connection.
#pragma once

#include <utility>
#include <vector>

#include "core/lane.h"
#include "core/storage/files.h"
#include "rpc/transport/socket_address.h"
#include "rpc/transport/transport.h"

namespace ashlar {

/// A host has only a thousand privileged ports, and Samba connects to each brick once for each
/// user. Connections to different destinations therefore share such a port. A service can still
/// begin to listen at it.
class LocalPorts {
 public:
  LocalPorts(Lane& lane, TransportOptions::LocalPort rule);

  /// Binds the socket to a port that this object has not tried yet. Returns false if there is none,
  /// or if the process may not use it. The system then chooses a port.
  bool bind_next(const Descriptor& socket, SocketAddress address);
  /// Whether other connections may have the port of the last bind_next().
  bool has_shared_port() const { return has_shared_port_; }

 private:
  const bool is_privileged_;
  std::vector<std::pair<int, int>> reserved_;
  int limit_ = 0, shuffled_ = 1, first_ = 0, step_ = 1, tried_ = 0;
  bool has_shared_port_ = false;
};

}  // namespace ashlar
