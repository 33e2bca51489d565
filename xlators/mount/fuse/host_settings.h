// Checks the settings of the host's kernel that would harm a mount.
#pragma once

#include "core/log.h"
#include "core/result.h"
#include "xlators/mount/fuse/mount_options.h"

namespace ashlar::fuse {

/// Refuses a mount that would give wrong answers, and logs what could abort it. Blocks.
Result<Void> check_host_settings(const MountOptions& options, const Log& log);

}  // namespace ashlar::fuse
