// The xattrs that applications do not see, and what a brick reports about those that they do.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <string_view>

#include "core/keys.h"

namespace ashlar::xattr_listing {

/// True for the xattrs of bricks and cluster translators that a mount and libgfapi remove from the
/// list that a brick returns.
inline bool is_hidden(std::string_view name) {
  constexpr std::array<std::string_view, 8> prefixes = {
      "trusted.gfid2path.", "trusted.glusterfs.", "trusted.afr.", "trusted.ec.",
      "trusted.bit-rot.",   "trusted.pgfid.",     "glusterfs.",   "trusted.distribute."};
  constexpr std::array<std::string_view, 4> names = {keys::trusted_gfid.text, "trusted.start_time",
                                                     "trusted.worm_file", "trusted.reten_state"};
  return std::ranges::count(names, name) > 0 ||
         std::ranges::any_of(prefixes, [name](auto prefix) { return name.starts_with(prefix); });
}

/// In a LOOKUP or READDIRP that asks for xattrs by pattern: storage also returns the names of all
/// xattrs that a GETXATTR would list, each followed by a NUL.
inline constexpr KeyName names_key{"ashlar.xattr-names"};

/// The xattrs that an object has besides the hidden ones and those that clients cache. This is the
/// value of delegation::xattrs_key in a reply. Bricks of earlier releases always report `any`.
enum class Uncached : std::uint8_t { any = 1, only_trusted = 2, none = 3 };

}  // namespace ashlar::xattr_listing
