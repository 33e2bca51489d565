// Service: runs one translator graph from startup to shutdown, and applies volfile changes.
#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "client/arguments.h"
#include "client/volfile_follower.h"
#include "core/graph.h"
#include "core/runtime/real_lane.h"
#include "glusterfsd/admin/brick_ops.h"
#include "glusterfsd/brick_spans.h"
#include "glusterfsd/path_healer.h"
#include "glusterfsd/restart/control_server.h"
#include "glusterfsd/restart/succession.h"
#include "xlators/mount/fuse/fuse_bridge.h"

namespace ashlar {

/// Owns the graph and, in a mount, the FUSE bridge above it. In a brick, protocol/server is the top
/// of the graph.
class Service {
 public:
  /// How the process comes by its mount.
  struct Origin {
    MountDescription description;          ///< Empty unless the process has a mount.
    std::optional<Succession> succession;  ///< Set if it takes the mount over.
  };
  /// Receives the outcome of the start.
  using Report = std::function<void(const Result<Void>&)>;

  Service(RealLane& lane, const Arguments& arguments, Origin& origin, Report report);
  ~Service();

  /// Starts the graph, reports readiness to the parent process, serves until asked to exit, and
  /// shuts down. Returns the exit status. Suspends.
  int run();
  /// Whether the mount has outlived this service.
  bool is_handed_over() const { return control_ && control_->is_handed_over(); }

 private:
  Result<Void> bring_up();
  VolfileFollower::Hooks hooks();
  Result<Void> mount();
  Result<StateFiles> create_state_files();
  void accept_successors(Result<StateFiles> files);
  void sign_in(const GraphSpec& spec);
  void listen_to_signals();
  void follow_tracing();
  void dump();
  void shut_down();
  void end(const char* why);

  RealLane& lane_;
  const Arguments& arguments_;
  Origin& origin_;
  const Report report_;
  const Log log_{"glusterfs"};
  XlatorLoader loader_;
  VolfileSource source_;
  BrickSpans spans_;
  PathHealer path_healer_{lane_};
  VolfileFollower follower_;
  std::unique_ptr<FuseBridge> bridge_;
  std::unique_ptr<ControlServer> control_;
  std::unique_ptr<BrickOps> brick_ops_;
  bool ending_ = false;
  bool unmounted_ = false;
  Condition ended_;
  Nursery nursery_;
};

}  // namespace ashlar
