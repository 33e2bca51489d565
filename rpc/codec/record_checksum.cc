// Computes the checksums of RPC records.
#include "rpc/codec/record_checksum.h"

#include <endian.h>

#include <algorithm>
#include <cstring>

#include "protocol/crc32c.h"
#include "rpc/codec/onc.h"

namespace ashlar::record_checksum {

std::uint32_t of(std::span<const std::byte> body, const Payload& payload) {
  std::uint32_t crc = crc32c(body, ~0u);
  for (const IoBuf& buffer : payload.buffers()) crc = crc32c(buffer.bytes(), crc);
  return ~crc;
}

IoBuf add_to(const IoBuf& head, const Payload& payload) {
  const std::span<const std::byte> body = head.bytes().subspan(onc::mark_bytes);
  IoBuf checked = IoBuf::allocate(head.size() + extra_bytes);
  std::byte* to = checked.data();
  const auto put = [&to](std::uint32_t number) {
    const std::uint32_t word = htobe32(number);
    std::memcpy(to, &word, sizeof word);
    to += sizeof word;
  };
  put(XdrReader(head.bytes()).u32() | flag);
  put(of(checked.bytes().first(onc::mark_bytes)));
  put(of(body, payload));
  std::ranges::copy(body, to);
  return checked;
}

}  // namespace ashlar::record_checksum
