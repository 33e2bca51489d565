// The special values of the commit hash, with which a directory's layout xattr begins. See
// docs/internals/distribution.md.
#pragma once

#include <cstddef>
#include <cstdint>

namespace ashlar::layout_commit {

inline constexpr std::size_t bytes = 4;
/// No commit hash: a name that its hashed subvolume lacks is looked up on all subvolumes.
inline constexpr std::uint32_t none = 1;
/// As `none`, and existing names were placed by earlier ranges.
inline constexpr std::uint32_t changed = 2;

}  // namespace ashlar::layout_commit
