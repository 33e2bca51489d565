// Service: runs one translator graph from startup to shutdown, and applies volfile changes.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "client/arguments.h"
#include "client/volfile_source.h"
#include "core/daemon.h"
#include "core/graph.h"
#include "core/real_lane.h"
#include "glusterfsd/admin/brick_ops.h"
#include "glusterfsd/brick_spans.h"
#include "xlators/mount/fuse/fuse_bridge.h"

namespace ashlar {

/// Owns the graph and, in a mount, the FUSE bridge above it. In a brick, protocol/server is the top
/// of the graph.
class Service {
 public:
  Service(RealLane& lane, const Arguments& arguments, Daemon& daemon);
  ~Service();

  /// Starts the graph, reports readiness to the parent process, serves until asked to exit, and
  /// shuts down. Returns the exit status. Suspends.
  int run();

 private:
  Result<Void> bring_up();
  Result<std::unique_ptr<Graph>> make_graph(const GraphSpec& spec);
  Result<Void> wait_for_bricks(Graph& graph);
  Result<Void> mount();
  void sign_in(const GraphSpec& spec);
  void listen_to_events(Graph& graph);
  void listen_to_signals();
  void on_new_volfile(const std::string& text);
  Result<Void> use_volfile(const std::string& text);
  void follow_tracing();
  void dump();
  Result<Void> switch_graph(const GraphSpec& spec);
  Result<Void> replace_graph(const GraphSpec& spec);
  void shut_down();
  void end(const char* why);

  RealLane& lane_;
  const Arguments& arguments_;
  Daemon& daemon_;
  const Log log_{"glusterfs"};
  XlatorLoader loader_;
  VolfileSource source_;
  BrickSpans spans_;
  std::unique_ptr<Graph> graph_;
  /// Replaced graphs. They are stopped, but a request from glusterd may still refer to them.
  std::vector<std::unique_ptr<Graph>> retired_;
  std::unique_ptr<FuseBridge> bridge_;
  std::unique_ptr<BrickOps> brick_ops_;
  std::uint32_t graphs_made_ = 0;
  Mutex changing_;
  std::string newest_volfile_;

  enum class Bricks { unknown, up, down, refused };
  Bricks bricks_ = Bricks::unknown;
  std::string refusal_;
  Condition bricks_changed_;
  bool ending_ = false;
  bool unmounted_ = false;
  Condition ended_;
  Nursery nursery_;
};

}  // namespace ashlar
