#pragma once

#include "core/result.h"
#include "rpc/transport/socket.h"

namespace ashlar {

/// A descriptor that stands for the process; readable when it has ended. errors  what pidfd_open(2) gives
Result<Socket> open_process(int pid);
/// A descriptor of the process, as our own. The kernel permits it only to who may look into that process.
/// errors  what pidfd_getfd(2) gives
Result<Socket> take_descriptor(const Socket& process, int descriptor);

}  // namespace ashlar
