// The xattrs that a regular file has after this client has created it or has set some. Samba reads
// them after each of its changes.
#pragma once

#include <optional>

#include "cache.h"

namespace ashlar::delegation {

// Both functions return the argument of Cache::set_xattrs, or nothing if only the bricks can tell.

/// For a successful SETXATTR of `values`.
std::optional<Dict> xattrs_after_set(const Object& file, const Dict& values);

/// For a new file in a directory whose default ACL is cached.
std::optional<Dict> inherited_xattrs(const Object& parent, const Iatt& file);

}  // namespace ashlar::delegation
