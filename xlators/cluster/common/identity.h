// Decides whether two bricks have the same object.
#pragma once

#include <cstdint>

#include "core/iatt.h"

namespace ashlar::cluster {

/// Two bricks have the same object if both fields are equal. The gfid is not enough: distribute's
/// linkto file for a symbolic link has the link's gfid.
struct Identity {
  Gfid gfid = Gfid::null();  ///< Null if there is no object.
  std::uint32_t type = 0;
  friend auto operator<=>(const Identity&, const Identity&) = default;
};

inline Identity identity_of(const Iatt& stat) { return {stat.gfid, stat.type()}; }

}  // namespace ashlar::cluster
