// Which host names and addresses mean this node.
#pragma once

#include <string>
#include <vector>

namespace ashlar::glusterd {

/// The numeric addresses that the name resolves to. Blocks (name service): offload.
std::vector<std::string> addresses_of(const std::string& host);

/// With an address to bind to, this node is that address alone: several nodes may share a machine.
class ThisNode {
 public:
  explicit ThisNode(std::string bind_address) : bind_address_(std::move(bind_address)) {}

  /// Whether the name resolves to an address of this node. Blocks (name service): offload.
  bool is_local(const std::string& host) const;
  /// Whether the numeric address is one of this node's. Blocks, briefly.
  bool is_own_address(const std::string& address) const;
  /// Those of `hosts` that are this node. Blocks.
  std::vector<std::string> own_among(const std::vector<std::string>& hosts) const;

 private:
  std::string bind_address_;
};

}  // namespace ashlar::glusterd
