// Allocation of the objects that a program releases with glfs_free.
#pragma once

#include <cstddef>
#include <memory>
#include <new>
#include <string_view>
#include <utility>

namespace ashlar::gfapi {

/// Precedes every such object in memory, so that glfs_free can destroy it without knowing its type.
struct alignas(std::max_align_t) FreeHeader {
  void (*destroy)(void* object);
};

template <class T, class... Args>
T* make_freeable(Args&&... args) {
  void* memory = ::operator new(sizeof(FreeHeader) + sizeof(T));
  auto* header =
      new (memory) FreeHeader{[](void* object) { std::destroy_at(static_cast<T*>(object)); }};
  return new (header + 1) T{std::forward<Args>(args)...};
}
/// Returns a NUL-terminated copy.
char* make_freeable_text(std::string_view text);
/// Does nothing for null.
void free_freeable(void* object);

}  // namespace ashlar::gfapi
