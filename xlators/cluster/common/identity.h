#pragma once

#include <cstdint>

#include "core/iatt.h"

namespace ashlar::cluster {

/// What makes two copies the same object. Distribute's linkto file of a symbolic link has the link's gfid.
struct Identity {
  Gfid gfid = Gfid::null();  ///< Null: there is no object.
  std::uint32_t type = 0;
  friend auto operator<=>(const Identity&, const Identity&) = default;
};

inline Identity identity_of(const Iatt& stat) { return {stat.gfid, stat.type()}; }

}  // namespace ashlar::cluster
