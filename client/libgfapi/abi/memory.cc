// glfs_free, and the allocation of strings that it can release.
#include "client/libgfapi/abi/memory.h"

#include <cstring>

#include "client/libgfapi/include/glusterfs/api/glfs.h"

namespace ashlar::gfapi {

char* make_freeable_text(std::string_view text) {
  void* memory = ::operator new(sizeof(FreeHeader) + text.size() + 1);
  auto* header = new (memory) FreeHeader{[](void*) {}};
  auto* copy = reinterpret_cast<char*>(header + 1);
  std::memcpy(copy, text.data(), text.size());
  copy[text.size()] = '\0';
  return copy;
}

void free_freeable(void* object) {
  if (!object) return;
  FreeHeader* header = static_cast<FreeHeader*>(object) - 1;
  header->destroy(object);
  ::operator delete(header);
}

}  // namespace ashlar::gfapi

extern "C" void glfs_free(void* ptr) noexcept { ashlar::gfapi::free_freeable(ptr); }
