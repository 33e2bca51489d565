// Tells which requests can wait for another client without a limit.
#pragma once

#include "core/fops.h"
#include "protocol/recovery/checkpoints.h"

namespace ashlar {

/// Whether the request is for a lock, and waits if another owner holds that lock. A checkpoint
/// waits for the write-back of all clients' data.
template <class F>
bool may_wait_for_others(const F& op) {
  if constexpr (AnyOf<F, Lk, Inodelk, Finodelk>)
    return op.cmd == LockCmd::setlkw || op.cmd == LockCmd::reslk_lckw;
  else if constexpr (AnyOf<F, Entrylk, Fentrylk>)
    return op.cmd == EntrylkCmd::lock;
  else if constexpr (std::same_as<F, Ipc>)
    return op.op == checkpoints::take_ipc;
  else
    return false;
}

}  // namespace ashlar
