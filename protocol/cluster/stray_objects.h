// Asks a brick to free a name whose object has no gfid, without destroying its content
// (docs/internals/self-heal.md).
#pragma once

#include <cstdint>

#include "core/xlator.h"
#include "protocol/keys.h"

namespace ashlar::strays {

/// The brick removes the object if it is empty, and otherwise moves it to `directory`. It fails
/// with EEXIST if the object has a gfid. A brick of GlusterFS fails too.
inline constexpr std::uint32_t set_aside_ipc = 0x41535401;
/// In the brick's .glusterfs.
inline constexpr const char* directory = "lost+found";

inline Ipc set_aside(const Loc& place, const Gfid& gfid_elsewhere = {}) {
  Ipc op{.op = set_aside_ipc};
  op.xdata.set_gfid(parent_key, place.pargfid());
  op.xdata.set_bytes(name_key, place.name);
  if (!gfid_elsewhere.is_null()) op.xdata.set_gfid(gfid_key, gfid_elsewhere);
  return op;
}

}  // namespace ashlar::strays
