// How a mount delays the return of a lock delegation until the kernel has written the file's dirty
// pages. Nothing here leaves the client. See docs/internals/locks.md.
#pragma once

#include <cstdint>
#include <string_view>

#include "core/fops.h"

namespace ashlar::mapped_writes {

/// The domain of the InodelkContention with which protocol/client tells the graph's listener that
/// it is about to return a delegation. The listener may send `hold_ipc` before it returns.
inline constexpr std::string_view return_domain = "ashlar.lk.returning";

/// After the first request, protocol/client grants no lock on the file, but keeps the delegation
/// until the second. It answers both without suspending.
inline constexpr std::uint32_t hold_ipc = 0x414d5701, release_ipc = 0x414d5702;
/// In both requests: the gfid of the file.
inline constexpr KeyName file_key{"ashlar.lk.mapped-file"};

}  // namespace ashlar::mapped_writes
