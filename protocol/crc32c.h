// The CRC32C that Ashlar uses for RPC records and for the blocks of files.
#pragma once

#include <isa-l/crc.h>

#include <cstddef>
#include <cstdint>
#include <span>

namespace ashlar {

/// Continues `crc` over `bytes`, which are shorter than 2 GiB. Neither the initial value nor the
/// result is inverted, so zeros leave the value 0 unchanged.
inline std::uint32_t crc32c(std::span<const std::byte> bytes, std::uint32_t crc) {
  if (bytes.empty()) return crc;
  // ISA-L does not write through the pointer.
  auto* data = reinterpret_cast<unsigned char*>(const_cast<std::byte*>(bytes.data()));
  return ::crc32_iscsi(data, static_cast<int>(bytes.size()), crc);
}

}  // namespace ashlar
