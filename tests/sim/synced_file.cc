#include "tests/sim/synced_file.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <cstring>

namespace ashlar::sim {

void SyncedContent::may_truncate(std::size_t blocks) {
  blocks_min_ = std::min(blocks_min_, blocks);
  for (std::size_t block = blocks; block < possible_.size(); ++block) possible_[block].insert(0);
}

void SyncedContent::synced_truncation(std::size_t blocks) {
  blocks_min_ = blocks;
  for (std::size_t block = blocks; block < possible_.size(); ++block) possible_[block] = {0};
}

void SyncedContent::synced(const Writes& writes) {
  for (const auto& [block, number] : writes) {
    possible_[block] = {number};
    blocks_min_ = std::max(blocks_min_, block + 1);
  }
}

std::optional<std::string> SyncedContent::objection(std::string_view data,
                                                    std::size_t block_bytes) const {
  std::uint64_t number = 0;
  if (data.size() < blocks_min_ * block_bytes || data.size() > possible_.size() * block_bytes ||
      data.size() % sizeof number != 0)
    return fmt::format("it has {} bytes, and {} were synced", data.size(),
                       blocks_min_ * block_bytes);
  for (std::size_t at = 0; at < data.size(); at += sizeof number) {
    std::memcpy(&number, data.data() + at, sizeof number);
    const std::set<std::uint64_t>& possible = possible_[at / block_bytes];
    if (!possible.contains(number))
      return fmt::format("block {} has {} at byte {}, and may have {}", at / block_bytes, number,
                         at % block_bytes, fmt::join(possible, " or "));
  }
  return std::nullopt;
}

}  // namespace ashlar::sim
