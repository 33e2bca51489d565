#pragma once

#include "core/call.h"
#include "core/iatt.h"

namespace ashlar::cluster {

/// Who makes a copy of the object. Bricks check permissions, so it has its owner from the first moment.
inline Call as_owner(Call call, const Iatt& stat) {
  call.uid = stat.uid;
  call.gid = stat.gid;
  if (!call.is_internal()) call.pid = pids::no_root_squash;  // wherever the owner may write or not
  return call;
}

}  // namespace ashlar::cluster
