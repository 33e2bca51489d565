// Namespace operations, shared by the calls on paths and the calls on handles.
#pragma once

#include <string>

#include "client/libgfapi/instance/instance.h"

namespace ashlar::gfapi {

/// None of these functions applies a umask. All of them suspend.
Result<Iatt> make_directory(Request& request, Loc loc, mode_t mode);
Result<Iatt> make_node(Request& request, Loc loc, mode_t mode, dev_t device);
Result<Iatt> make_symlink(Request& request, Loc loc, const char* text);
/// errors  isdir: `object` is a directory
Result<Void> make_link(Request& request, const Iatt& object, Loc to);
Result<Void> remove_file(Request& request, Loc loc);
Result<Void> remove_directory(Request& request, Loc loc);
Result<Void> rename(Request& request, Loc from, Loc to);
/// errors  inval: `object` is not a symbolic link
Result<std::string> link_text(Request& request, const Iatt& object);

/// Copies as much as fits, without a terminating NUL, and returns the number of bytes copied.
ssize_t copy_text_out(const Result<std::string>& text, char* buffer, std::size_t size);

}  // namespace ashlar::gfapi
