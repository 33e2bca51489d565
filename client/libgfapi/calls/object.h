// The object behind a glfs_object_t.
#pragma once

#include "client/libgfapi/include/glusterfs/api/glfs-handles.h"
#include "core/iatt.h"

/// A handle of a file system object. It refers to no state of the lane, so any thread may copy or
/// destroy it.
struct glfs_object {
  ashlar::Gfid gfid;
  std::uint32_t type = 0;      ///< S_IF… bits; 0 if unknown.
  const glfs_t* fs = nullptr;  ///< Only compared, because a handle can outlive its instance.

  static glfs_object of(const glfs_t* instance, const ashlar::Iatt& stat) {
    return {.gfid = stat.gfid, .type = stat.type(), .fs = instance};
  }
};
