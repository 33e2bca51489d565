#pragma once

#include <functional>
#include <string_view>

#include "core/inode.h"

namespace ashlar::cluster {

/// By this, a child is chosen that answers for all: the same one for the same object or name, another one for the next.
inline Gfid read_key(const Loc& loc) {
  if (loc.inode) return loc.gfid();
  Gfid key = loc.pargfid();
  const std::size_t hash = std::hash<std::string_view>()(loc.name);
  for (std::size_t i = 0; i < sizeof hash; ++i)
    key.bytes[i] ^= static_cast<std::uint8_t>(hash >> 8 * i);
  return key;
}

}  // namespace ashlar::cluster
