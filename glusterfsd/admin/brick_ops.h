#pragma once

#include <functional>
#include <nlohmann/json_fwd.hpp>
#include <string>

#include "core/graph.h"
#include "rpc/server.h"

namespace ashlar {

/// What glusterd asks of this process over its unix socket: the program "Gluster Brick operations"
/// (`spec/wire.md` §9.4). Question and answer are JSON objects, as texts in the dicts' keys
/// "question" and "answer"; answers have the fields of `docs/internals/cli-protocol.md`.
///
/// | procedure       | question |
/// |-----------------|----------|
/// | terminate       | – ; the process ends |
/// | brick_status    | what: clients, client-list, mem, inode, fd, callpool |
/// | xlator_info     | action profile: info, peek |
/// | xlator_info     | action top: what, list_count, block_size, block_count |
/// | xlator_op       | action heal: op; of self-heal daemons |
/// | xlator_op       | action rebalance: op status, stop; of rebalance processes |
/// | brick_operation | action statedump |
/// | brick_operation | action barrier: is_up; answers when it is |
/// | brick_operation | action clear-locks: path, kind, type, opts |
/// | brick_operation | action blame: counters, is_granular; of copies that are new; answers has_noted |
class BrickOps final : private Program {
 public:
  /// What the process does for them. `graph`: the graph in force, or nullptr; does not suspend, as
  /// `terminate`. `dump` writes a statedump and may suspend.
  struct Process {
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
