#pragma once

#include <cstddef>

namespace ashlar {

/// What the allocator holds for the lane's thread, in bytes.
struct HeapUse {
  std::size_t held = 0;   ///< Got from the system and not given back.
  std::size_t used = 0;   ///< Of that, handed out to the program.
  std::size_t areas = 0;  ///< Pieces that `held` is made of.
};
HeapUse heap_use();

}  // namespace ashlar
