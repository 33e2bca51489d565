// Computes the checksum of `info` exactly as GlusterFS does, irregular handling of the last bytes
// of each block included. docs/internals/glusterd.md gives the algorithm.
#include "glusterd/store/checksum.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <string>
#include <vector>

#include "core/text/text_parts.h"

namespace ashlar::glusterd {
namespace {

constexpr std::size_t block_bytes = 1024;

// The checksum is over sorted lines, so that the order of options does not matter.
std::string sorted_lines(std::string_view text) {
  std::vector<std::string_view> lines;
  while (!text.empty()) lines.push_back(take_until(text, '\n'));
  std::ranges::sort(lines);
  std::string sorted;
  for (const std::string_view line : lines) sorted.append(line).append("\n");
  return sorted;
}

using State = std::array<std::uint8_t, 4>;

void add_block(State& state, std::string_view block) {
  if (state == State{}) state = {0xba, 0xbe, 0xb0, 0x0b};
  const std::size_t size = block.size();
  const auto mixed = [&](std::size_t at, std::size_t shift) {
    const auto byte = static_cast<std::uint8_t>(block[at]);
    return static_cast<std::uint8_t>(static_cast<unsigned>(byte) << shift);
  };
  std::size_t i = 0;
  for (; i + 4 < size; i += 4)
    for (std::size_t k = 0; k < 4; ++k) state[k] ^= mixed(i + k, k);
  for (std::size_t r = 0; r <= size % 4; ++r)
    if (size + r >= 4 && size - 4 + r < size) state[r] ^= mixed(size - 4 + r, r);
}

}  // namespace

std::uint32_t info_checksum(std::string_view text) {
  const std::string sorted = sorted_lines(text);
  State state{};
  for (std::string_view rest = sorted; !rest.empty();) {
    add_block(state, rest.substr(0, block_bytes));
    rest.remove_prefix(std::min(block_bytes, rest.size()));
  }
  std::uint32_t sum = 0;
  for (std::size_t k = 4; k-- > 0;) sum = sum << 8 | state[k];
  return sum;
}

}  // namespace ashlar::glusterd
