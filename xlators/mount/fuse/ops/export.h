// The lookups with which the kernel resolves a file handle on a mount with the option nfs-export.
#pragma once

#include "xlators/mount/fuse/request.h"

namespace ashlar::fuse {

/// Answers a lookup of "." or "..". The nodeid may be one that this mount has never seen. Suspends.
/// errors  stale: the object is gone · nomem: that is unknown, and the log has the cause
Result<Void> lookup_for_file_handle(Request& request, fuse_ino_t id, bool wants_parent);

}  // namespace ashlar::fuse
