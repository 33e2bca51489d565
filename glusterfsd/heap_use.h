// Heap statistics for `volume status VOLUME mem`.
#pragma once

#include <cstddef>

namespace ashlar {

/// What the allocator holds for the lane's thread, in bytes.
struct HeapUse {
  std::size_t held = 0;   ///< Obtained from the system and not yet returned.
  std::size_t used = 0;   ///< The part of `held` that is allocated.
  std::size_t areas = 0;  ///< The number of memory areas in `held`.
};
HeapUse heap_use();

/// Returns the free memory of the calling thread's heap to the system.
void trim_heap();

}  // namespace ashlar
