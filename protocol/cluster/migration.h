// What distribute and the bricks share about migrations (docs/internals/migration.md).
#pragma once

#include <sys/stat.h>

#include <cstddef>
#include <string_view>

#include "core/iatt.h"
#include "core/result.h"
#include "protocol/keys.h"

// Whether a linkto file takes a write.
namespace ashlar::linkto_writes {

/// The error of a refused write. It makes every client, also GlusterFS's, look for the file on the
/// other subvolumes and repeat the write there.
inline constexpr Errno refused = Errno::stale;

/// Succeeds if the brick honors `not_if_migrating`. A set answers for all its bricks that are up.
inline constexpr std::uint32_t support_ipc = 0x414d4701;

}  // namespace ashlar::linkto_writes

// How a brick tells the clients that have a file open that it is migrating away.
namespace ashlar::retired_source {

/// Whether a change of attributes has given a file the mode of a linkto file.
inline bool is_retired(const Iatt& before, const Iatt& after) {
  return after.mode == (S_IFREG | S_ISVTX) && before.mode != after.mode;
}

}  // namespace ashlar::retired_source

// The limits of the file inventory that a rebalance reads (docs/internals/protocol-extensions.md).
namespace ashlar::inventory_keys {

/// The digits that can follow `gfids`.
inline constexpr std::string_view digits = "0123456789abcdef";
/// The maximum number of gfids in one reply.
inline constexpr std::size_t gfids_max = 256;

}  // namespace ashlar::inventory_keys
