// Portmap: the ports that running bricks have registered, and the search for a free port.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace ashlar::glusterd {

/// The name under which a brick registers its RDMA port, in a second sign-in.
inline std::string rdma_name(const std::string& brick) { return brick + ".rdma"; }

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

 private:
  struct Entry {
    Owner owner;
    std::uint16_t port;
    std::int32_t pid;
  };
  std::map<std::string, Entry> entries_;
};

/// Returns a port in the range that is neither bound nor in `taken`. The search begins at offset
/// `start` and wraps around. Blocks briefly.
std::optional<std::uint16_t> free_port(std::uint16_t first, std::uint16_t last, std::uint64_t start,
                                       const std::vector<std::uint16_t>& taken);

}  // namespace ashlar::glusterd
