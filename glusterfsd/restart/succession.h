// The part of `glusterfs --restart` and `glusterfs --resume` that obtains the mount. See
// docs/internals/client-restart.md.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "core/graph.h"
#include "glusterfsd/restart/description.h"
#include "glusterfsd/restart/state_files.h"
#include "xlators/mount/fuse/fuse_bridge.h"

namespace ashlar {

/// After a failure, the object must outlive the graph: the predecessor takes its locks back when
/// the connection to it closes.
class Succession {
 public:
  /// Finds the mount that `own`, this process's arguments, name, and reads its description. For a
  /// resumption it also locks the state directory. Blocks.
  /// errors  busy · mount_control::not_resumable · those of find_mount and read_description
  static Result<Succession> begin(const Arguments& own);

  const MountDescription& description() const { return description_; }

  /// Waits until `graph` reaches the bricks that the predecessor reaches, which still serves the
  /// mount. A resumption waits briefly for all bricks, and continues without them. Suspends.
  /// errors  notconn: a brick was not reached · those of the predecessor
  Result<Void> await_bricks(Graph& graph);
  /// Makes `bridge`, which has a graph, serve the mount. Suspends.
  /// is_ending  whether this process has been asked to exit, which cancels the takeover
  Result<StateFiles> take_over(FuseBridge& bridge, const std::function<bool()>& is_ending);

 private:
  Result<Void> lock_for_resumption(int device);
  Result<Void> receive_mount();
  Result<Void> commit();

  std::string mount_id_;
  bool is_planned_ = false;
  MountDescription description_;
  Descriptor predecessor_, device_;
  std::optional<StateFiles> files_;
};

}  // namespace ashlar
