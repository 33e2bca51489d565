// What a process needs to take over a mount. See docs/internals/client-restart.md.
#pragma once

#include <string>

namespace ashlar {

/// The kernel's INIT request with its header, and the body of the reply. The kernel sends the
/// request only once, so the first client of a mount saves both.
struct FuseHandshake {
  std::string request, reply;
};

/// The caller keeps the descriptors.
struct Inheritance {
  int device = -1;     ///< /dev/fuse.
  int directory = -1;  ///< The mount's state directory.
  std::string mount_point;
  FuseHandshake handshake;
  /// The previous client is waiting, and still has its files and locks on the bricks.
  bool is_planned = false;
};

}  // namespace ashlar
