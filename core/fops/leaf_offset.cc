// Packs the number of a brick into directory offsets, in the same way as GlusterFS.
#include "core/leaf_offset.h"

#include <algorithm>
#include <bit>
#include <limits>
#include <unordered_set>

#include "core/xlator.h"

namespace ashlar {
namespace {

// Of the 64 bits, the first is left to signed offsets, and the second marks huge ones.
constexpr int huge_bit = 62;
constexpr std::uint64_t huge = std::uint64_t{1} << huge_bit;

void collect(const Xlator& xlator, std::vector<const Xlator*>& leaves,
             std::unordered_set<const Xlator*>& seen) {
  if (xlator.children().empty() && seen.insert(&xlator).second) leaves.push_back(&xlator);
  for (const Xlator* child : xlator.children()) collect(*child, leaves, seen);
}

}  // namespace

LeafOffsets::LeafOffsets(std::uint64_t leaf, std::uint64_t leaves)
    : leaf_(leaf),
      leaves_(leaves),
      bits_(leaves > 1 ? static_cast<int>(std::bit_width(leaves - 1)) : 0) {}

bool LeafOffsets::is_plain(std::uint64_t offset) const {
  return leaves_ <= 1 || offset == 0 || offset == std::numeric_limits<std::uint64_t>::max();
}

std::uint64_t LeafOffsets::pack(std::uint64_t offset) const {
  if (is_plain(offset)) return offset;
  const std::uint64_t mask = (std::uint64_t{1} << bits_) - 1;
  // Such large offsets are hashes of names, as in ext4. They lose their lowest bits, which rarely
  // matter.
  if (offset >> (huge_bit - bits_) != 0)
    return huge | (((offset >> 1) & ~mask) & (huge - 1)) | leaf_;
  return offset * leaves_ + leaf_;
}

std::uint64_t LeafOffsets::unpack(std::uint64_t offset) const {
  if (is_plain(offset)) return offset;
  const std::uint64_t mask = (std::uint64_t{1} << bits_) - 1;
  if (offset & huge) return (offset & (huge - 1) & ~mask) << 1;
  return offset / leaves_;
}

std::uint64_t LeafOffsets::leaf_of(std::uint64_t offset) const {
  if (is_plain(offset)) return 0;
  const std::uint64_t mask = (std::uint64_t{1} << bits_) - 1;
  return offset & huge ? offset & mask : offset % leaves_;
}

std::vector<const Xlator*> leaves_below(const Xlator& top) {
  std::vector<const Xlator*> leaves;
  std::unordered_set<const Xlator*> seen;
  collect(top, leaves, seen);
  return leaves;
}

}  // namespace ashlar
