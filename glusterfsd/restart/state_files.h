// A mount's state directory, as the process that owns it sees it.
#pragma once

#include <string>

#include "core/result.h"
#include "core/storage/files.h"

namespace ashlar {

/// The process that serves a mount has an flock(2) on its state directory, so that no second one
/// can resume the mount. A planned restart passes the descriptor on, and with it the lock. Every
/// function blocks.
class StateFiles {
 public:
  /// Takes the directory of a new mount. An earlier mount with that id may have left files in it.
  /// errors  busy: the client of the earlier mount still has it · those of mkdir(2)
  static Result<StateFiles> create(const std::string& mount_id);
  /// Takes the directory of a mount whose client has ended.
  /// errors  busy: another process has it · noent
  static Result<StateFiles> lock(const std::string& mount_id);
  /// With the descriptors that a predecessor has sent.
  StateFiles(std::string mount_id, Descriptor directory, Descriptor listener)
      : mount_id_(std::move(mount_id)),
        directory_(std::move(directory)),
        listener_(std::move(listener)) {}

  /// Writes this process's id, and creates the control socket unless there is one.
  Result<Void> announce();
  void close_listener() { listener_ = {}; }
  /// Removes the directory.
  void remove() const;

  int directory() const { return directory_.get(); }
  int listener() const { return listener_.get(); }

 private:
  static Result<StateFiles> open_locked(const std::string& mount_id, bool creates);
  void remove_files() const;

  std::string mount_id_;
  Descriptor directory_, listener_;
};

}  // namespace ashlar
