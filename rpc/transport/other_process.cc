// Fetches descriptors from another process.
#include "rpc/transport/other_process.h"

extern "C" {
#include <sys/pidfd.h>  // lacks extern "C" in glibc 2.36
}

namespace ashlar {

Result<Socket> open_process(int pid) {
  Socket process(::pidfd_open(pid, 0));
  if (!process.is_open()) return fail(last_errno(), "transport");
  return process;
}

Result<Socket> take_descriptor(const Socket& process, int descriptor) {
  Socket taken(::pidfd_getfd(process.fd(), descriptor, 0));
  if (!taken.is_open()) return fail(last_errno(), "transport");
  return taken;
}

}  // namespace ashlar
