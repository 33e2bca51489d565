// Portmap: the ports that running bricks have registered, and the search for a free port.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/result.h"
#include "core/storage/files.h"

namespace ashlar::glusterd {

/// The name under which a brick registers its RDMA port, in a second sign-in.
inline std::string rdma_name(const std::string& brick) { return brick + ".rdma"; }

/// A port for a process that is about to listen on it. While the lease exists, no glusterd on this
/// host gives the port to another process.
struct PortLease {
  std::uint16_t port = 0;
  Descriptor claim = {};
};

/// Returns nothing if the port is bound or leased. Does not suspend.
std::optional<PortLease> lease_port(std::uint16_t port);

/// An entry is removed when the connection that signed in closes.
class Portmap {
 public:
  /// Identifies a connection; never dereferenced.
  using Owner = const void*;

  void sign_in(Owner owner, const std::string& brick, std::uint16_t port, std::int32_t pid);
  /// Returns false if the brick is not registered.
  bool sign_out(const std::string& brick);
  void connection_lost(Owner owner);

  std::optional<std::uint16_t> port_of(const std::string& brick) const;
  /// -1 if the brick is not registered.
  std::int32_t pid_of(const std::string& brick) const {
    const auto found = entries_.find(brick);
    return found == entries_.end() ? -1 : found->second.pid;
  }
  std::vector<std::uint16_t> ports() const;

  /// Sets the source of the ports that bricks keep even while they do not run.
  void set_kept_ports(std::function<std::vector<std::uint16_t>()> kept) { kept_ = std::move(kept); }
  /// Leases `preferred` if it is free, and otherwise the lowest free port from `first` to `last`.
  /// A port that a brick keeps is used only if no other is free. Does not suspend.
  /// errors  addrinuse: all ports are in use
  Result<PortLease> lease(std::uint16_t first, std::uint16_t last,
                          std::uint16_t preferred = 0) const;

 private:
  struct Entry {
    Owner owner;
    std::uint16_t port;
    std::int32_t pid;
  };
  std::map<std::string, Entry> entries_;
  std::function<std::vector<std::uint16_t>()> kept_;
};

}  // namespace ashlar::glusterd
