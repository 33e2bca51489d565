// The three CRCs of S3's checksums.
#pragma once

#include <cstdint>
#include <string_view>

namespace ashlar::s3 {

/// A reflected CRC whose initial value and result are inverted. The CRC of no bytes is 0.
struct Crc {
  int bits;
  std::uint64_t polynomial;  ///< Reflected.
  /// Returns the CRC of the earlier bytes followed by `bytes`, which are shorter than 2 GiB.
  std::uint64_t (*extend)(std::uint64_t crc, std::string_view bytes);

  /// Returns the CRC of two texts in a row, from the CRC of each.
  std::uint64_t combine(std::uint64_t first, std::uint64_t second,
                        std::uint64_t second_bytes) const;
};

extern const Crc crc_32, crc_32c, crc_64nvme;

}  // namespace ashlar::s3
