#pragma once

#include <string>

#include "client/libgfapi/instance/instance.h"

namespace ashlar::gfapi {

/// Changes of names, for callers with paths and for those with handles. No umask is applied. Suspend.
Result<Iatt> make_directory(Request& request, Loc loc, mode_t mode);
Result<Iatt> make_node(Request& request, Loc loc, mode_t mode, dev_t device);
Result<Iatt> make_symlink(Request& request, Loc loc, const char* text);
/// errors  isdir
Result<Void> make_link(Request& request, const Iatt& object, Loc to);
Result<Void> remove_file(Request& request, Loc loc);
Result<Void> remove_directory(Request& request, Loc loc);
Result<Void> rename(Request& request, Loc from, Loc to);
/// errors  inval: no link
Result<std::string> link_text(Request& request, const Iatt& object);

/// Copies what fits, without a zero at the end, and returns how much that is.
ssize_t copy_text_out(const Result<std::string>& text, char* buffer, std::size_t size);

}  // namespace ashlar::gfapi
