// Lets an ordinary user without any capability run servers, as the demo does where the system
// allows no user namespace. See docs/guide/demo.md.
//
// Such a brick can read the xattrs of an object only if it owns the object and the mode gives the
// owner access. It therefore stores root's objects as the user's, and refuses other owners and
// modes. The process must ask for this, because a brick that was ever served with capabilities can
// have objects whose blame the user cannot read.
#pragma once

#include <sys/types.h>
#include <unistd.h>

#include <cstdlib>

namespace ashlar {

inline bool is_single_user() {
  static const bool is_asked = std::getenv("ASHLAR_SINGLE_USER") != nullptr && ::geteuid() != 0;
  return is_asked;
}

/// The modes of the directories and of the empty files in which a brick keeps its own records. With
/// those of GlusterFS, only root can use them.
inline mode_t record_directory_mode() { return is_single_user() ? 0700 : 0600; }
inline mode_t record_file_mode() { return is_single_user() ? 0600 : 0; }

}  // namespace ashlar
