// The extensions that a rebalance uses (docs/internals/protocol-extensions.md).
#pragma once

#include <cstddef>
#include <string_view>

/// The file inventory: virtual xattrs of a brick's root. The brick answers from its gfid handles,
/// which renames do not affect. Linkto files are not counted.
namespace ashlar::inventory_keys {

inline constexpr std::string_view prefix = "ashlar.census.";
/// An estimate of the number of files on the brick, as decimal text.
inline constexpr std::string_view count = "ashlar.census.count";
/// Followed by a hexadecimal digit: the gfids that begin with that digit, separated by spaces.
inline constexpr std::string_view gfids = "ashlar.census.gfids.";
inline constexpr std::string_view digits = "0123456789abcdef";
/// The gfids of the files that have no name left but are still open, separated by spaces.
inline constexpr std::string_view unlinked = "ashlar.census.unlinked";
/// The maximum number of gfids in one reply.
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
