// A Davies-Meyer hash over TEA rounds, on blocks of 16 bytes.
#include "xlators/cluster/distribute/layout/hash.h"

#include <array>
#include <cstddef>

namespace ashlar::distribute {
namespace {

using Key = std::array<std::uint32_t, 4>;

struct State {
  std::uint32_t h0 = 0x9464a485, h1 = 0x542e1a94;

  void mix(int rounds, const Key& k) {
    constexpr std::uint32_t delta = 0x9e3779b9;
    std::uint32_t sum = 0, x = h0, y = h1;
    for (int round = 0; round < rounds; ++round) {
      sum += delta;
      x += ((y << 4) + k[0]) ^ (y + sum) ^ ((y >> 5) + k[1]);
      y += ((x << 4) + k[2]) ^ (x + sum) ^ ((x >> 5) + k[3]);
    }
    h0 += x;
    h1 += y;
  }
};

std::uint32_t byte_at(std::string_view text, std::size_t at) {
  return static_cast<std::uint8_t>(text[at]);
}

/// GlusterFS reads words in host order and is used on little-endian hosts. Ashlar reads them as
/// little-endian on every host.
std::uint32_t word_at(std::string_view text, std::size_t at) {
  return byte_at(text, at) | byte_at(text, at + 1) << 8 | byte_at(text, at + 2) << 16 |
         byte_at(text, at + 3) << 24;
}

/// `char` is signed on x86, and existing names were placed accordingly.
std::uint32_t sign_extended(char c) {
  return static_cast<std::uint32_t>(static_cast<std::int32_t>(static_cast<signed char>(c)));
}

}  // namespace

std::uint32_t hash_of(std::string_view name) {
  State state;
  const auto length = static_cast<std::uint32_t>(name.size());
  std::size_t at = 0;
  for (; at + 16 <= name.size(); at += 16)
    state.mix(6, {word_at(name, at), word_at(name, at + 4), word_at(name, at + 8),
                  word_at(name, at + 12)});
  const std::uint32_t quarter = length | length << 8;
  const std::uint32_t pad = quarter | quarter << 16;
  Key last = {pad, pad, pad, pad};
  std::size_t slot = 0;
  for (; at + 4 <= name.size(); at += 4) last[slot++] = word_at(name, at);
  for (; at < name.size(); ++at) last[slot] = last[slot] << 8 | sign_extended(name[at]);
  state.mix(10, last);
  return state.h0 ^ state.h1;
}

}  // namespace ashlar::distribute
