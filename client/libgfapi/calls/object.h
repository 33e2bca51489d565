#pragma once

#include "client/libgfapi/include/glusterfs/api/glfs-handles.h"
#include "core/iatt.h"

/// A file system object, as programs hold it: nothing of the lane's, so that any thread may copy and drop it.
struct glfs_object {
  ashlar::Gfid gfid;
  std::uint32_t type = 0;  ///< S_IF… bits; 0: not known.

  static glfs_object of(const ashlar::Iatt& stat) {
    return {.gfid = stat.gfid, .type = stat.type()};
  }
};
