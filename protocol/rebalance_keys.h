// What a rebalance asks of a brick's root by GETXATTR, beyond GlusterFS's protocol. Bricks answer from their handles, which
// stay where they are when files or directories are renamed. Linkto files do not count.
#pragma once

#include <cstddef>
#include <string_view>

namespace ashlar::inventory_keys {

inline constexpr std::string_view prefix = "ashlar.census.";
/// About how many files the brick has, as decimal text.
inline constexpr std::string_view count = "ashlar.census.count";
/// With a hexadecimal digit after it: the gfids of files that begin so, separated by blanks.
inline constexpr std::string_view gfids = "ashlar.census.gfids.";
inline constexpr std::string_view digits = "0123456789abcdef";
/// A brick tells no more than so many in one answer.
inline constexpr std::size_t gfids_max = 256;

}  // namespace ashlar::inventory_keys

namespace ashlar::rebalance_keys {

/// Virtual xattrs of the root, which the rebalance process reads from cluster/distribute on behalf
/// of glusterd. Both return the progress of the rebalance; the second also stops it.
inline constexpr const char* rebalance_status = "ashlar.rebalance.status";
inline constexpr const char* rebalance_stop = "ashlar.rebalance.stop";

/// A domain of inode locks. It lets only one process of a rebalance at a time examine the layout of
/// a directory or fill the target of a migration.
inline constexpr const char* turn_domain = "ashlar.rebalance.turn";

}  // namespace ashlar::rebalance_keys
