// The credentials with which heal and rebalance create a copy of an object.
#pragma once

#include "core/call.h"
#include "core/iatt.h"

namespace ashlar::cluster {

/// Returns `call` with the owner of `stat` as its caller, for creating a copy of that object.
/// Bricks check permissions, so the copy must have its owner from the start.
inline Call as_owner(Call call, const Iatt& stat) {
  call.uid = stat.uid;
  call.gid = stat.gid;
  if (!call.is_internal()) call.pid = pids::translator;  // even where the owner may not write
  return call;
}

}  // namespace ashlar::cluster
