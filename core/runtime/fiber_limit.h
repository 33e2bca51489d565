// How many fibers a process can have.
#pragma once

#include <cstddef>

namespace ashlar {

/// The number of fibers that a server may plan for. A stack and its guard page are two mappings,
/// and the kernel limits those (vm.max_map_count). Some are left for the rest of the process.
std::size_t fibers_max();

}  // namespace ashlar
