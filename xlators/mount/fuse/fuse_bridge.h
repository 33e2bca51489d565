// The interface through which the glusterfs program mounts a graph.
#pragma once

#include <memory>
#include <string>

#include "core/event.h"
#include "core/graph.h"
#include "core/runtime/real_lane.h"
#include "core/storage/files.h"
#include "xlators/mount/fuse/mount_options.h"
#include "xlators/mount/fuse/restart/inheritance.h"

namespace ashlar {

namespace fuse {
class Bridge;
}

/// Presents a graph to the kernel as a mounted file system. It sits above the graph's top
/// translator, reads /dev/fuse on the lane, and can switch to another graph while mounted.
///
/// Each request runs on its own fiber and costs one read and one writev. The data of reads and
/// writes is not copied, and written data arrives page-aligned in an IoBuf.
class FuseBridge {
 public:
  FuseBridge(RealLane& lane, MountOptions options);
  /// close() must have been called.
  ~FuseBridge();
  FuseBridge(const FuseBridge&) = delete;
  FuseBridge& operator=(const FuseBridge&) = delete;

  /// Sets the first graph, which must be started, and resolves the root or `subdir`. Suspends.
  /// errors  those of LOOKUP · noent: no such subdirectory · notdir
  Result<Void> use(Graph& graph);
  /// Mounts and begins to serve. Returns after the kernel's INIT request. Suspends.
  /// errors  io, naming mount point and remedy
  Result<Void> mount(const std::string& mount_point);
  /// Serves a connected descriptor instead of /dev/fuse; takes ownership. For tests.
  Result<Void> attach(int fd);
  /// Switches the mount to another started graph. Reopens every open file there, transfers the
  /// POSIX locks and then admits new requests; requests in flight complete on the old graph. When
  /// this returns, nothing refers to the old graph, and it may be stopped. Suspends.
  /// errors  as use(); the old graph then stays in use
  Result<Void> switch_to(Graph& next);
  /// Makes new requests wait until this lane time, or until switch_to() admits them.
  void hold_requests(Nanos until);
  /// Handles an event from the top of the graph by invalidating the kernel's caches.
  void notify(const Event& event);
  /// The graph's options have changed. Invalidates all attributes in the kernel.
  void reconfigured();
  /// Suspends until the file system is unmounted.
  void wait_unmounted();
  /// Unmounts; files that are still open stay usable for `grace` at most. Suspends.
  void unmount(Nanos grace);
  /// Ends every request and closes the session. Suspends.
  void close();
  /// Waits until the acknowledged changes are on the disks; see front::sync_volume(). Suspends.
  Result<Void> drain();

  // Passing the mount to another process (docs/internals/client-restart.md). `directory` is the
  // mount's open state directory.

  const FuseHandshake& handshake() const;
  /// The descriptor from which the bridge reads requests.
  int device() const;
  /// Returns the descriptor for a holder, and from now on keeps the table up to date.
  Result<Descriptor> hold(int directory);
  /// Stops reading requests, completes those in progress and the acknowledged writes, and saves the
  /// state. hand_over() or end_pause() must follow. After an error the bridge continues. Suspends.
  /// errors  busy: something did not complete in time · those of writing the state
  Result<Void> pause(int directory);
  /// Continues to serve, after taking back the locks that a successor may have moved. Suspends.
  void end_pause();
  /// Leaves the mount to the successor. unmount() and close() then keep it mounted.
  void hand_over();
  /// Takes the place of mount(): restores the saved state, reopens the files and acquires the
  /// locks. Neither the kernel nor the state directory sees a change yet. Suspends.
  /// errors  mount_control::not_resumable · proto: the state is of a later release · in a planned
  ///         restart also the error with which a file or lock would have been lost
  Result<Void> prepare_takeover(const Inheritance& inheritance);
  /// Begins to serve the mount that prepare_takeover() has restored. Suspends.
  Result<Void> complete_takeover();

  /// Writes the statedump sections xlator.mount.fuse.itable and xlator.mount.fuse.priv.
  void dump(StateDump& out) const;

 private:
  std::unique_ptr<fuse::Bridge> impl_;
};

}  // namespace ashlar
