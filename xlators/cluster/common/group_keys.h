// The xdata keys and virtual xattrs that several cluster translators use.
#pragma once

#include "core/keys.h"
#include "core/result.h"

namespace ashlar::cluster::group_keys {

inline constexpr KeyName gfid_changed{"gfid-changed"};
inline constexpr KeyName pathinfo{"trusted.glusterfs.pathinfo"};
inline constexpr KeyName node_uuid{"trusted.glusterfs.node-uuid"};

/// The error of a lookup that finds another object than the caller's inode.
inline std::unexpected<Error> gfid_changed_error(std::string_view origin) {
  Error changed(Errno::stale, origin);
  changed.xdata.set_int(gfid_changed, static_cast<std::int64_t>(1));
  return std::unexpected(std::move(changed));
}

}  // namespace ashlar::cluster::group_keys
