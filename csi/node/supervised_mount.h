// SupervisedMount: one mount of a whole volume, as the mounter sees it. It starts the client, takes
// over that of an earlier mounter, and replaces one that has ended. Every function blocks, and any
// thread may call it. See docs/internals/csi.md.
#pragma once

#include <sys/types.h>

#include <atomic>
#include <deque>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "core/log.h"
#include "csi/node/mounts.h"
#include "csi/node/state_directory.h"
#include "csi/operations.h"
#include "protocol/mount/holder.h"

namespace ashlar::csi {

class SupervisedMount {
 public:
  SupervisedMount(StateDirectory state, std::string key)
      : state_(std::move(state)), key_(std::move(key)), mount_point_(state_.mount_point(key_)) {}

  /// Mounts the volume unless it is mounted, and returns the mount's id. It replaces a dead mount.
  Outcome<std::string> ensure(const VolumeMount& mount);
  /// Starts a client with the node plugin's descriptor, unless this process has one of its own.
  /// errors  not_found: the mount is gone, so the node plugin should close its descriptor
  Outcome<Void> resume(const std::string& mount_id, int device);
  /// Does whatever is due. Call it several times a second. A mounter that is not in charge only
  /// holds the mount.
  void supervise(bool is_in_charge);
  /// Suspends the client if it is this process's own. No client is started afterwards.
  void stop();

  /// Whether the mount no longer depends on another mounter.
  bool is_settled() const { return is_settled_; }

 private:
  /// Keeps out another mounter, which runs at the same time during an upgrade.
  Outcome<Descriptor> lock_among_mounters() const;
  Outcome<Void> refresh();
  Outcome<Void> supervise_locked(bool is_in_charge);
  Outcome<Void> check_unheld(std::chrono::milliseconds wait);
  Outcome<Void> restart_client();
  Outcome<Void> resume_client(int device);
  Outcome<Void> replace_ended_client(mount_control::Holder::State state);
  Outcome<Void> unmount_if_unused();
  Outcome<Void> unmount(std::string_view reason);
  void adopt(pid_t client);
  bool has_own_client() const;

  const StateDirectory state_;
  const std::string key_, mount_point_;
  const Log log_{"csi"};
  std::atomic<bool> is_settled_ = false;

  std::mutex mutex_;
  bool is_stopped_ = false;
  std::string mount_id_;  ///< Empty while nothing is mounted.
  std::optional<mount_control::Holder> holder_;
  std::shared_future<StatfsResult> probe_;  ///< Of a mount that this process cannot hold.
  pid_t own_client_ = 0;
  std::vector<pid_t> children_;  ///< Those that have not been reaped.
  std::deque<Clock::time_point> crashes_;
  std::optional<Clock::time_point> unserved_since_;
  Clock::time_point last_used_ = Clock::now(), next_refresh_, next_attempt_;
};

}  // namespace ashlar::csi
