// Service: runs one translator graph from startup to shutdown, and applies volfile changes.
#pragma once

#include <memory>

#include "client/arguments.h"
#include "client/volfile_follower.h"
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
  VolfileFollower::Hooks hooks();
  Result<Void> mount();
  void sign_in(const GraphSpec& spec);
  void listen_to_signals();
  void follow_tracing();
  void dump();
  void shut_down();
  void end(const char* why);

  RealLane& lane_;
  const Arguments& arguments_;
  Daemon& daemon_;
  const Log log_{"glusterfs"};
  XlatorLoader loader_;
  VolfileSource source_;
  BrickSpans spans_;
  VolfileFollower follower_;
  std::unique_ptr<FuseBridge> bridge_;
  std::unique_ptr<BrickOps> brick_ops_;
  bool ending_ = false;
  bool unmounted_ = false;
  Condition ended_;
  Nursery nursery_;
};

}  // namespace ashlar
