// Iteration over an open directory, shared by glfs_readdir and glfs_xreaddirplus_r.
#pragma once

#include <optional>

#include "client/libgfapi/instance/instance.h"

namespace ashlar::gfapi {

/// Returns the next entry of an open directory, or nothing at its end. With `needs_attributes`,
/// every entry except ".." has attributes, and entries that were removed meanwhile are skipped.
Result<std::optional<DirEntry>> next_entry(glfs_fd& directory, bool needs_attributes);

void fill(const DirEntry& entry, dirent& out);

}  // namespace ashlar::gfapi
