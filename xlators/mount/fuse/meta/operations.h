// Serves the kernel's requests for entries of .meta. None of them reaches a brick.
#pragma once

#include <string_view>

#include "xlators/mount/fuse/request.h"

namespace ashlar::fuse {

inline constexpr std::string_view meta_name = ".meta";

/// Answers a lookup with the directory .meta.
Result<Void> reply_with_meta_directory(Request& request);

/// Diverts the requests for entries of .meta. Call it after all other operations are in the table.
void add_meta_operations(fuse_lowlevel_ops& ops);

}  // namespace ashlar::fuse
