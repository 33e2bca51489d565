// How a client of cluster/disperse records which bricks take no part in a change, so that a later
// recovery need not wait for those that are down. See docs/internals/erasure-coding.md.
#pragma once

#include <cstdint>

#include "core/keys.h"

namespace ashlar::disperse_keys {

/// In an atomic write, an XATTROP that changes the version, and beside `mark_synced`: the bit set
/// of the bricks that take no part. The client promises to acknowledge the request only if all
/// other bricks have carried it out, or else after it has sent this key again with a larger set.
///
/// In any other XATTROP: the last change is final although these bricks may lack it. The value 0
/// says that heal has brought all bricks up to date.
inline constexpr KeyName left_behind{"ashlar.left-behind"};

/// Set in `last_targets` if the change came with that promise.
inline constexpr std::uint64_t needs_all_targets = std::uint64_t{1} << 32;

/// The xattr with the bricks that the last change of the metadata version has left behind, as a
/// big-endian number. It differs between bricks, and listings leave it out.
inline constexpr KeyName left_behind_xattr{"trusted.ec.left-behind"};

}  // namespace ashlar::disperse_keys
