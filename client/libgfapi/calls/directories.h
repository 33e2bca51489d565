#pragma once

#include <optional>

#include "client/libgfapi/instance/instance.h"

namespace ashlar::gfapi {

/// The next entry of an open directory; nothing at its end. With `needs_attributes` they are filled, but for "..",
/// and entries that vanish meanwhile are left out.
Result<std::optional<DirEntry>> next_entry(glfs_fd& directory, bool needs_attributes);

void fill(const DirEntry& entry, dirent& out);

}  // namespace ashlar::gfapi
