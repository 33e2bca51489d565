// Computes and combines CRCs. ISA-L has CRC-64/NVME only from version 2.31 on.
#include "xlators/protocol/s3/digest/crc.h"

#include <endian.h>

#include <cstring>

#include "protocol/crc32c.h"

namespace ashlar::s3 {
namespace {

constexpr std::uint64_t nvme_polynomial = 0x9a6c9329ac4bc9b5;

constexpr std::uint64_t times_x(std::uint64_t value, std::uint64_t polynomial) {
  return (value >> 1) ^ ((value & 1) != 0 ? polynomial : 0);
}

/// `of[n][b]` is the effect of the byte b when n more bytes follow it.
struct SlicingTables {
  std::uint64_t of[8][256] = {};

  constexpr SlicingTables() {
    for (std::uint64_t byte = 0; byte < 256; ++byte) {
      std::uint64_t value = byte;
      for (auto& table : of) {
        for (int bit = 0; bit < 8; ++bit) value = times_x(value, nvme_polynomial);
        table[byte] = value;
      }
    }
  }
};
constexpr SlicingTables nvme_tables;

std::uint64_t extend_64nvme(std::uint64_t crc, std::string_view bytes) {
  const auto& of = nvme_tables.of;
  const char* at = bytes.data();
  const char* const end = at + bytes.size();
  crc = ~crc;
  for (; end - at >= 8; at += 8) {
    std::uint64_t word = 0;
    std::memcpy(&word, at, 8);
    word = le64toh(word) ^ crc;
    crc = of[7][word & 255] ^ of[6][(word >> 8) & 255] ^ of[5][(word >> 16) & 255] ^
          of[4][(word >> 24) & 255] ^ of[3][(word >> 32) & 255] ^ of[2][(word >> 40) & 255] ^
          of[1][(word >> 48) & 255] ^ of[0][word >> 56];
  }
  for (; at != end; ++at) crc = of[0][(crc ^ static_cast<unsigned char>(*at)) & 255] ^ (crc >> 8);
  return ~crc;
}

std::uint64_t extend_32(std::uint64_t crc, std::string_view bytes) {
  return ::crc32_gzip_refl(static_cast<std::uint32_t>(crc),
                           reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size());
}

std::uint64_t extend_32c(std::uint64_t crc, std::string_view bytes) {
  return ~crc32c(std::as_bytes(std::span(bytes)), ~static_cast<std::uint32_t>(crc));
}

/// Multiplies two polynomials modulo that of the CRC. The highest bit stands for x^0.
std::uint64_t multiply(const Crc& crc, std::uint64_t a, std::uint64_t b) {
  std::uint64_t product = 0;
  for (int bit = crc.bits - 1; bit >= 0; --bit) {
    if (((a >> bit) & 1) != 0) product ^= b;
    b = times_x(b, crc.polynomial);
  }
  return product;
}

}  // namespace

const Crc crc_32{32, 0xedb88320, &extend_32};
const Crc crc_32c{32, 0x82f63b78, &extend_32c};
const Crc crc_64nvme{64, nvme_polynomial, &extend_64nvme};

// Each byte that follows multiplies the first CRC by x^8.
std::uint64_t Crc::combine(std::uint64_t first, std::uint64_t second,
                           std::uint64_t second_bytes) const {
  std::uint64_t power = std::uint64_t{1} << (bits - 1 - 8);
  for (; second_bytes != 0; second_bytes >>= 1) {
    if ((second_bytes & 1) != 0) first = multiply(*this, first, power);
    power = multiply(*this, power, power);
  }
  return first ^ second;
}

}  // namespace ashlar::s3
