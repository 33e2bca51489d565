// The big-endian numbers in xattrs, digests and other strings of bytes.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace ashlar {

/// Returns the lowest `width` bytes of the number.
inline std::string to_big_endian(std::uint64_t number, std::size_t width = 8) {
  std::string bytes(width, '\0');
  for (; width > 0; number >>= 8) bytes[--width] = static_cast<char>(number);
  return bytes;
}

/// Reads the first `width` bytes, or all if there are fewer.
inline std::uint64_t from_big_endian(std::string_view bytes, std::size_t width = 8) {
  std::uint64_t number = 0;
  for (const unsigned char byte : bytes.substr(0, width)) number = number << 8 | byte;
  return number;
}

}  // namespace ashlar
