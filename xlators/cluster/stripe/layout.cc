// The arithmetic between offsets in a striped file and offsets in its pieces.
#include "xlators/cluster/stripe/layout.h"

#include <algorithm>

namespace ashlar::stripe {

std::uint64_t Layout::offset_in_piece(std::uint64_t offset) const {
  return coalesces ? offset / (chunk_size * count) * chunk_size + offset % chunk_size : offset;
}

std::uint64_t Layout::next_on(std::size_t child, std::uint64_t offset) const {
  const std::uint64_t chunks_ahead = (child + count - child_of(offset)) % count;
  return chunks_ahead == 0 ? offset : (offset / chunk_size + chunks_ahead) * chunk_size;
}

std::uint64_t Layout::piece_size(std::size_t child, std::uint64_t file_size) const {
  if (!coalesces) return file_size;
  const std::uint64_t rows = file_size / (chunk_size * count);
  const std::uint64_t rest = file_size % (chunk_size * count);
  const std::uint64_t first = child * chunk_size;
  return rows * chunk_size + (rest > first ? std::min(rest - first, chunk_size) : 0);
}

std::uint64_t Layout::file_size(std::size_t child, std::uint64_t piece_size) const {
  if (!coalesces || piece_size == 0) return piece_size;
  const std::uint64_t last = piece_size - 1;
  return (last / chunk_size * count + child) * chunk_size + last % chunk_size + 1;
}

Plan plan(const Layout& layout, std::uint64_t offset, std::uint64_t size) {
  Plan result;
  for (const std::uint64_t end = offset + size; offset < end;) {
    const std::uint64_t taken =
        std::min(end - offset, layout.chunk_size - offset % layout.chunk_size);
    const std::size_t child = layout.child_of(offset);
    const std::uint64_t place = layout.offset_in_piece(offset);
    const auto extent = std::ranges::find_if(result.extents, [&](const Extent& one) {
      return one.child == child && one.offset + one.size == place;
    });
    const auto index = static_cast<std::size_t>(extent - result.extents.begin());
    if (extent == result.extents.end()) result.extents.push_back({.child = child, .offset = place});
    Extent& request = result.extents[index];
    result.parts.push_back(
        {.start = offset, .size = taken, .extent = index, .place = request.size});
    request.size += taken;
    offset += taken;
  }
  return result;
}

}  // namespace ashlar::stripe
