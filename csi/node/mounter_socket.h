// The requests of the node plugin to the mounter. Each has a connection of its own, and consists of
// one message of protocol/mount/message.h in each direction. The two programs can be of different
// releases. See docs/internals/csi.md.
#pragma once

#include <sys/types.h>

#include <functional>
#include <string>

#include "core/storage/files.h"
#include "csi/node/state_directory.h"

namespace ashlar::csi {

/// Returns the id of the mount, which the mounter makes if necessary. Blocks.
/// errors  unavailable: also if no mounter is running · not_found · invalid_argument
Outcome<std::string> request_mount(const StateDirectory& state, const VolumeMount& mount);
/// Asks for a new client of a mount that has none. `device` is a holder's descriptor. Blocks.
/// errors  not_found: the mount will never be resumed · unavailable
Outcome<Void> request_resumption(const StateDirectory& state, const std::string& key,
                                 const std::string& mount_id, int device);

/// The mounter's end. During an upgrade two mounters run, and the one that has last bound the
/// socket is in charge.
class MounterSocket {
 public:
  struct Handlers {
    std::function<Outcome<std::string>(const VolumeMount&)> mount;
    std::function<Outcome<Void>(const std::string& key, const std::string& mount_id, int device)>
        resume;
  };

  MounterSocket(std::string path, Handlers handlers)
      : path_(std::move(path)), handlers_(std::move(handlers)) {}

  /// Binds the socket in place of any other.
  Outcome<Void> take_over();
  bool is_in_charge() const;
  /// Whether any mounter listens on the socket.
  bool is_attended() const;
  /// Waits for a request, at most `timeout_ms`, and serves it on a new thread. The object must
  /// therefore live until the process ends.
  void accept(int timeout_ms);

 private:
  const std::string path_;
  const Handlers handlers_;
  Descriptor listener_;
  ino_t inode_ = 0;
};

}  // namespace ashlar::csi
