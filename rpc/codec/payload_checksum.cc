// Combines the CRC32C of a record's header with that of its payload.
//
// A CRC is linear: continuing the value c over n bytes gives c * x^(8n), plus the CRC of those
// bytes from the value 0. The arithmetic is that of polynomials over GF(2), modulo the CRC's own.
#include "rpc/codec/payload_checksum.h"

#include <endian.h>

#include <algorithm>
#include <array>
#include <cstring>

#include "protocol/crc32c.h"
#include "rpc/codec/onc.h"
#include "rpc/codec/record_checksum.h"

namespace ashlar {
namespace {

/// As in the CRC itself, the highest bit is the coefficient of x^0.
constexpr std::uint32_t x_to_the_0 = 0x80000000u, castagnoli_polynomial = 0x82f63b78u;

std::uint32_t multiply_polynomials(std::uint32_t a, std::uint32_t b) {
  std::uint32_t product = 0;
  for (; a != 0; a <<= 1) {
    if (a & x_to_the_0) product ^= b;
    b = (b >> 1) ^ ((b & 1) != 0 ? castagnoli_polynomial : 0);
  }
  return product;
}

/// x^(8 * bytes)
std::uint32_t shift_for(std::size_t bytes) {
  std::uint32_t shift = x_to_the_0;
  for (std::uint32_t square = x_to_the_0 >> 8; bytes != 0; bytes >>= 1) {
    if (bytes & 1) shift = multiply_polynomials(shift, square);
    square = multiply_polynomials(square, square);
  }
  return shift;
}

bool has_same_buffers(const Payload& a, const Payload& b) {
  return std::ranges::equal(a.buffers(), b.buffers(), [](const IoBuf& one, const IoBuf& other) {
    return one.data() == other.data() && one.size() == other.size();
  });
}

}  // namespace

std::shared_ptr<PayloadChecksum> PayloadChecksum::of(const Payload& payload) {
  // The records of one write are queued in the same turn of the lane, so a few entries suffice.
  static thread_local std::array<std::weak_ptr<PayloadChecksum>, 8> recent;
  static thread_local std::size_t made = 0;
  for (const auto& entry : recent)
    if (auto known = entry.lock(); known && has_same_buffers(known->payload_, payload))
      return known;
  auto fresh = std::make_shared<PayloadChecksum>(payload);
  recent[made++ % recent.size()] = fresh;
  return fresh;
}

void PayloadChecksum::add_to(const IoBuf& head) {
  std::call_once(computed_, [this] {
    for (const IoBuf& buffer : payload_.buffers()) crc_ = crc32c(buffer.bytes(), crc_);
    shift_ = shift_for(payload_.size());
  });
  std::uint32_t word = 0;
  std::byte* const at = head.data() + onc::mark_bytes + record_checksum::extra_bytes - sizeof word;
  std::memcpy(&word, at, sizeof word);
  word = htobe32(~(multiply_polynomials(~be32toh(word), shift_) ^ crc_));
  std::memcpy(at, &word, sizeof word);
}

}  // namespace ashlar
