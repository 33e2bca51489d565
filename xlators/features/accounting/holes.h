// Measures the holes in a range of a file on the brick.
#pragma once

#include <cstdint>
#include <string>

#include "core/result.h"

namespace ashlar::quota {

/// The bytes from `start` up to `end` for which the file at `path` has no space. Blocks.
/// errors  those of the file system
Result<std::uint64_t> unallocated_bytes(const std::string& path, std::uint64_t start,
                                        std::uint64_t end);

}  // namespace ashlar::quota
