// Spreads lookups over the children that can answer them.
#pragma once

#include <functional>
#include <string_view>

#include "core/inode.h"

namespace ashlar::cluster {

/// The key by which a child is chosen to answer a lookup. It is stable for one object or name, and
/// spreads different ones over the children.
inline Gfid read_key(const Loc& loc) {
  if (loc.inode) return loc.gfid();
  Gfid key = loc.pargfid();
  const std::size_t hash = std::hash<std::string_view>()(loc.name);
  for (std::size_t i = 0; i < sizeof hash; ++i)
    key.bytes[i] ^= static_cast<std::uint8_t>(hash >> 8 * i);
  return key;
}

}  // namespace ashlar::cluster
