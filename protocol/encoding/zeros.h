// Creates and recognizes strings of zero bytes, such as holes and counters that are not raised.
#pragma once

#include <cstring>
#include <string_view>

#include "core/iobuf.h"

namespace ashlar {

/// Returns a new buffer of `size` zero bytes.
inline IoBuf zero_filled(std::size_t size) {
  IoBuf buffer = IoBuf::allocate(size);
  std::memset(buffer.data(), 0, size);
  return buffer;
}

/// True if every byte is zero, or if there are none.
inline bool has_only_zeros(std::string_view bytes) {
  return bytes.find_first_not_of('\0') == bytes.npos;
}

}  // namespace ashlar
