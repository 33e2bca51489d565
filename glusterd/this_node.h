// Determines whether a host name or an address refers to this node.
#pragma once

#include <string>
#include <vector>

namespace ashlar::glusterd {

/// Resolves the name to numeric addresses. Blocks on the name service, so offload it.
std::vector<std::string> addresses_of(const std::string& host);

/// Returns the name of a numeric address, or an empty string. Blocks likewise.
std::string name_behind(const std::string& address);

/// Whether `host` resolves to an address of one of the names. Blocks likewise.
bool shares_an_address(const std::string& host, const std::vector<std::string>& names);

/// If glusterd binds to one address, only that address is local, so several nodes can run on one
/// host.
class ThisNode {
 public:
  explicit ThisNode(std::string bind_address) : bind_address_(std::move(bind_address)) {}

  /// Whether the name resolves to an address of this node. Blocks on the name service.
  bool is_local(const std::string& host) const;
  /// Whether the numeric address is one of this node's. Blocks briefly.
  bool is_own_address(const std::string& address) const;

 private:
  std::string bind_address_;
};

}  // namespace ashlar::glusterd
