// Operations on extended attributes, shared by the calls on paths and the calls on handles.
#pragma once

#include <string>

#include "client/libgfapi/instance/instance.h"

namespace ashlar::gfapi {

/// These four functions suspend.
/// errors  inval, nametoolong: a bad name · those of the bricks
Result<std::string> xattr(Request& request, const Iatt& object, const char* name);
/// Returns a sequence of NUL-terminated names, without the volume's internal xattrs.
Result<std::string> xattr_names(Request& request, const Iatt& object);
Result<Void> set_xattr(Request& request, const Iatt& object, const char* name, const void* value,
                       std::size_t size, int flags);
Result<Void> remove_xattr(Request& request, const Iatt& object, const char* name);

/// Copies the value to the program's buffer and returns its size. With a size of 0, copies nothing.
/// errors  range: the buffer is too small
ssize_t copy_out(const Result<std::string>& value, void* buffer, std::size_t size);

}  // namespace ashlar::gfapi
