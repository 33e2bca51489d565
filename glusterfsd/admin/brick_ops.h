// BrickOps: the control socket of a brick, self-heal or rebalance process.
#pragma once

#include <functional>
#include <nlohmann/json_fwd.hpp>
#include <string>

#include "core/graph.h"
#include "rpc/server.h"

namespace ashlar {

/// Serves the RPC program "Gluster Brick operations" on a unix socket. Request and reply are JSON
/// objects, stored as text under the dict keys "question" and "answer". An unknown request fails
/// with EOPNOTSUPP. docs/internals/cli-protocol.md lists the requests and their fields.
class BrickOps final : private Program {
 public:
  /// Callbacks into the process. `graph` returns the active graph or nullptr. `dump` writes a
  /// statedump and may suspend; the other two must not suspend.
  struct Process {
    std::string brick;  ///< The path of the brick; empty in other processes.
    std::function<Graph*()> graph;
    std::function<void()> terminate;
    std::function<void()> dump;
  };
  BrickOps(Lane& lane, Process process);

  /// Suspends. errors  as listen_transport, with the path
  Result<Void> listen(const std::string& path);
  /// Suspends.
  void stop() { server_.stop(); }

 private:
  void serve(IncomingCall& call) override;
  Result<nlohmann::json> answer(std::uint32_t procedure, const msg::BrickOpRequest& request);

  const Process process_;
  RpcServer server_;
};

}  // namespace ashlar
