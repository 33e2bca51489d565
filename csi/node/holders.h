// Holders: keeps the kernel's connection of every mount of the node open, so that pods only wait
// while no mounter runs, and hands the connections to the next mounter. Any thread may use it.
#pragma once

#include <atomic>
#include <mutex>
#include <set>
#include <string>

#include "core/log.h"
#include "csi/node/state_directory.h"
#include "protocol/mount/holder.h"

namespace ashlar::csi {

class Holders {
 public:
  /// Begins to hold the existing mounts in the background. The object must live until the process
  /// ends.
  explicit Holders(StateDirectory state);

  /// Returns when the mount is held. Blocks.
  /// errors  unavailable: its client does not answer
  Outcome<Void> hold(const std::string& key, const std::string& mount_id);
  /// Whether all mounts have been held at some time.
  bool is_complete() const { return is_complete_; }

 private:
  Outcome<Void> hold_all();
  void keep(const std::string& key, mount_control::Holder holder);

  const StateDirectory state_;
  const Log log_{"csi"};
  std::atomic<bool> is_complete_ = false;
  std::mutex mutex_;
  /// By mount id. The kernel reuses an id at once, so a new mount may get one that is still here.
  /// The periodic search then holds it.
  std::set<std::string> held_;
};

}  // namespace ashlar::csi
