// Measures and trims the heap of mimalloc, or that of the C library in sanitizer builds.
#include "glusterfsd/heap_use.h"

#include <algorithm>

#ifdef ASHLAR_MIMALLOC
#include <mimalloc.h>
#else
#include <malloc.h>
#endif

namespace ashlar {

#ifdef ASHLAR_MIMALLOC
// mimalloc has one heap per thread. This reports the heap of the thread that currently runs the
// lane, and omits memory held by threads that ran it earlier.
HeapUse heap_use() {
  HeapUse use;
  const auto add = [](const mi_heap_t*, const mi_heap_area_t* area, void*, std::size_t block,
                      void* sum) {
    auto& total = *static_cast<HeapUse*>(sum);
    total.held += area->committed;
    total.used += std::min(area->used * block, area->committed);
    ++total.areas;
    return true;
  };
#ifdef ASHLAR_MIMALLOC_THEAP
  mi_theap_visit_blocks(mi_theap_get_default(), false, add, &use);
#else
  mi_heap_visit_blocks(mi_heap_get_default(), false, add, &use);
#endif
  return use;
}

void trim_heap() { mi_collect(true); }
#else
HeapUse heap_use() {
  const struct mallinfo2 info = ::mallinfo2();
  return {.held = info.arena, .used = info.uordblks, .areas = info.ordblks};
}

void trim_heap() { ::malloc_trim(0); }
#endif

}  // namespace ashlar
