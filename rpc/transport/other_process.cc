// Fetches descriptors from another process.
#include "rpc/transport/other_process.h"

// glibc has functions for these system calls only from 2.36 on.
#include <sys/syscall.h>
#include <unistd.h>

namespace ashlar {

Result<Socket> open_process(int pid) {
  Socket process(static_cast<int>(::syscall(SYS_pidfd_open, pid, 0)));
  if (!process.is_open()) return fail(last_errno(), "transport");
  return process;
}

Result<Socket> take_descriptor(const Socket& process, int descriptor) {
  Socket taken(static_cast<int>(::syscall(SYS_pidfd_getfd, process.fd(), descriptor, 0)));
  if (!taken.is_open()) return fail(last_errno(), "transport");
  return taken;
}

}  // namespace ashlar
