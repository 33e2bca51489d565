#pragma once

#include "client/libgfapi/instance/instance.h"

namespace ashlar::gfapi {

/// Opens an object as open(2) would: directories for reading, no devices. Suspends.
/// errors  isdir, notdir, loop · inval: a device, fifo or socket · as open
Result<glfs_fd*> open_object(Instance& instance, Request& request, const Iatt& object, int flags);
Result<glfs_fd*> open_directory(Instance& instance, Request& request, const Iatt& object);

/// An object that was made or found, and opened.
struct Created {
  Iatt object;
  glfs_fd* file = nullptr;
};
/// Opens what is at `place`, or makes it. Suspends. errors  exist: with O_EXCL · as open_object and create
Result<Created> create_at(Instance& instance, Request& request, const ResolvedPath& place, int flags,
                          mode_t mode);

/// Ends the program's use of a file. errors  of writes that were answered early
int close_file(glfs_fd* given);

}  // namespace ashlar::gfapi
