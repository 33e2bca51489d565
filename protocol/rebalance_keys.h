// What a rebalance asks of a brick's root by GETXATTR, beyond GlusterFS's protocol. Bricks answer from their handles, which
// stay where they are when files or directories are renamed. Linkto files do not count.
#pragma once

#include <cstddef>
#include <string_view>

namespace ashlar::census_keys {

inline constexpr std::string_view prefix = "ashlar.census.";
/// About how many files the brick has, as decimal text.
inline constexpr std::string_view count = "ashlar.census.count";
/// With a hexadecimal digit after it: the gfids of files that begin so, separated by blanks.
inline constexpr std::string_view gfids = "ashlar.census.gfids.";
inline constexpr std::string_view digits = "0123456789abcdef";
/// A brick tells no more than so many in one answer.
inline constexpr std::size_t gfids_max = 256;

}  // namespace ashlar::census_keys
