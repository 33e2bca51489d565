// Which brick listens where, as the bricks themselves report it.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace ashlar::glusterd {

/// The name under which a brick signs in a second time, with its port for RDMA.
inline std::string rdma_name(const std::string& brick) { return brick + ".rdma"; }

/// Entries live as long as the connection that signed in.   source  `spec/wire.md` §2.3, §9.2
class Portmap {
 public:
  /// Identifies a connection; never dereferenced.
  using Owner = const void*;

  void sign_in(Owner owner, const std::string& brick, std::uint16_t port, std::int32_t pid);
  /// False when that brick is not there.
  bool sign_out(const std::string& brick);
  void connection_lost(Owner owner);

  std::optional<std::uint16_t> port_of(const std::string& brick) const;
  std::vector<std::uint16_t> ports() const;

 private:
  struct Entry {
    Owner owner;
    std::uint16_t port;
    std::int32_t pid;
  };
  std::map<std::string, Entry> entries_;
};

/// A port of the range that no socket uses and that is not among `taken`, or nothing; looks from
/// the `start`-th on, wrapping around. Blocks, briefly.
std::optional<std::uint16_t> free_port(std::uint16_t first, std::uint16_t last, std::uint64_t start,
                                       const std::vector<std::uint16_t>& taken);

}  // namespace ashlar::glusterd
