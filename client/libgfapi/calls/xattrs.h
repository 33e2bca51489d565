#pragma once

#include <string>

#include "client/libgfapi/instance/instance.h"

namespace ashlar::gfapi {

/// Extended attributes of an object. Suspend. errors  inval, nametoolong: the name · as the bricks
Result<std::string> xattr(Request& request, const Iatt& object, const char* name);
/// Zero-terminated names, one after the other; without what the volume keeps for itself.
Result<std::string> xattr_names(Request& request, const Iatt& object);
Result<Void> set_xattr(Request& request, const Iatt& object, const char* name, const void* value,
                       std::size_t size, int flags);
Result<Void> remove_xattr(Request& request, const Iatt& object, const char* name);

/// Copies the bytes to the program's memory and returns their number; without room (size 0) only that.
/// errors  range: they do not fit
ssize_t copy_out(const Result<std::string>& value, void* buffer, std::size_t size);

}  // namespace ashlar::gfapi
