// Fetches descriptors from another process.
#include "rpc/transport/other_process.h"

// glibc has functions for these system calls only from 2.36 on.
#include <sys/syscall.h>
#include <unistd.h>

namespace ashlar {

Result<Descriptor> open_process(int pid) {
  Descriptor process(static_cast<int>(::syscall(SYS_pidfd_open, pid, 0)));
  if (!process) return fail(last_errno(), "transport");
  return process;
}

Result<Descriptor> take_descriptor(const Descriptor& process, int descriptor) {
  Descriptor taken(static_cast<int>(::syscall(SYS_pidfd_getfd, process.get(), descriptor, 0)));
  if (!taken) return fail(last_errno(), "transport");
  return taken;
}

}  // namespace ashlar
