#pragma once

#include <cstddef>
#include <memory>
#include <new>
#include <string_view>
#include <utility>

namespace ashlar::gfapi {

/// What programs give back by glfs_free, whatever it is: in front of it stands how that is done.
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
/// A copy with a terminating zero.
char* make_freeable_text(std::string_view text);
/// Null is nothing.
void free_freeable(void* object);

}  // namespace ashlar::gfapi
