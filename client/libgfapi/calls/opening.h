// Open, create and close, shared by the calls on paths and the calls on handles.
#pragma once

#include "client/libgfapi/instance/instance.h"

namespace ashlar::gfapi {

/// Opens an object as open(2) does, except that special files are refused. Suspends.
/// errors  isdir, notdir, loop · inval: a device, FIFO or socket · those of the OPEN fop
Result<glfs_fd*> open_object(Instance& instance, Request& request, const Iatt& object, int flags);
Result<glfs_fd*> open_directory(Instance& instance, Request& request, const Iatt& object);

/// An object that was created or found, and then opened.
struct Created {
  Iatt object;
  glfs_fd* file = nullptr;
};
/// Opens the object at `place`, and creates it if it does not exist. Suspends.
/// errors  exist: with O_EXCL · those of open_object and of the CREATE fop
Result<Created> create_at(Instance& instance, Request& request, const ResolvedPath& place,
                          int flags, mode_t mode);

/// Closes a file. Fails with the error of an acknowledged write that the bricks refused.
int close_file(glfs_fd* given);

}  // namespace ashlar::gfapi
