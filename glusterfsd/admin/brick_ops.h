// BrickOps: the control socket of a brick, self-heal or rebalance process.
#pragma once

#include <functional>
#include <nlohmann/json_fwd.hpp>
#include <string>

#include "core/graph.h"
#include "rpc/server.h"

namespace ashlar {

/// Serves the RPC program "Gluster Brick operations" on a unix socket. Request and reply are JSON
/// objects, stored as text under the dict keys "question" and "answer". The replies have the fields
/// listed in docs/internals/cli-protocol.md.
///
/// | procedure       | question |
/// |-----------------|----------|
/// | terminate       | – ; the process exits, unless it serves another brick than the named one |
/// | brick_status    | what: clients, client-list, mem, inode, fd, callpool |
/// | xlator_info     | action profile: info, peek |
/// | xlator_info     | action top: what, list_count, block_size, block_count |
/// | xlator_op       | action heal: op (self-heal daemons) |
/// | xlator_op       | action rebalance: op status, stop (rebalance processes) |
/// | node_bitrot     | action status, damage, scrub, accept: path |
/// | brick_operation | action statedump |
/// | brick_operation | action barrier: is_up; replies once it is in effect |
/// | brick_operation | action clear-locks: path, kind, type, opts |
/// | brick_operation | action quota: request; see quota_ops.h |
/// | brick_operation | action snapshot: see protocol/snapshot.h |
/// | brick_operation | action blame: counters, is_granular; the reply has `has_noted` |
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
  Result<nlohmann::json> operate(Graph& graph, const nlohmann::json& question);

  const Process process_;
  RpcServer server_;
};

}  // namespace ashlar
