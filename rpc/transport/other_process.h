// Fetches descriptors from another process on this host.
#pragma once

#include "core/result.h"
#include "core/storage/files.h"

namespace ashlar {

/// Returns a pidfd, which becomes readable when the process ends.
/// errors  those of pidfd_open(2)
Result<Descriptor> open_process(int pid);
/// Duplicates a descriptor of the process. The kernel requires ptrace access to it.
/// errors  those of pidfd_getfd(2)
Result<Descriptor> take_descriptor(const Descriptor& process, int descriptor);

}  // namespace ashlar
