// Closes a brick that is being removed to new files (docs/internals/generations.md).
#pragma once

#include <cstdint>

#include "core/keys.h"

namespace ashlar::seal {

/// An IPC for trusted clients. When it has succeeded, no creation of a file is in progress on the
/// brick, and new ones fail with EROFS until the volume's bricks change or the brick restarts. A
/// brick of GlusterFS or of an earlier release fails it with another error than ENOTCONN or EAGAIN.
inline constexpr std::uint32_t set_ipc = 0x41534c01;

/// A virtual xattr that protocol/server answers within its own process: 1 if the seal is set.
inline constexpr KeyName is_set{"ashlar.is-sealed"};

}  // namespace ashlar::seal
