// Group commit: one WRITE that changes several ranges of a fragment or a replica.
// See docs/internals/erasure-coding.md and docs/internals/replication.md.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "core/fops.h"
#include "protocol/encoding/big_endian.h"
#include "protocol/keys.h"

namespace ashlar::write_ranges {

inline constexpr std::size_t count_max = 256;
/// An encoded range is an offset of 8 bytes and a size of 4 bytes, both big-endian.
inline constexpr std::size_t offset_bytes = 8, size_bytes = 4;
inline constexpr std::size_t entry_bytes = offset_bytes + size_bytes;

struct Range {
  std::uint64_t offset = 0, size = 0;

  std::uint64_t end() const { return offset + size; }
  friend bool operator==(const Range&, const Range&) = default;
};

inline std::uint64_t total_size(std::span<const Range> ranges) {
  std::uint64_t total = 0;
  for (const Range& range : ranges) total += range.size;
  return total;
}

/// Each size must fit in 32 bits.
inline std::string encode(std::span<const Range> ranges) {
  std::string bytes;
  bytes.reserve(ranges.size() * entry_bytes);
  for (const Range& range : ranges)
    bytes += to_big_endian(range.offset, offset_bytes) + to_big_endian(range.size, size_bytes);
  return bytes;
}

/// A valid list has 1 to count_max ranges in ascending order. They are not empty, do not overlap,
/// and end at a valid file offset. Returns no ranges for any other input.
inline std::vector<Range> decode(std::string_view bytes) {
  constexpr std::uint64_t end_max = std::numeric_limits<std::int64_t>::max();
  if (bytes.size() % entry_bytes != 0 || bytes.size() > count_max * entry_bytes) return {};
  std::vector<Range> ranges;
  ranges.reserve(bytes.size() / entry_bytes);
  for (; !bytes.empty(); bytes.remove_prefix(entry_bytes)) {
    const std::uint64_t offset = from_big_endian(bytes, offset_bytes);
    const std::uint64_t size = from_big_endian(bytes.substr(offset_bytes), size_bytes);
    if (size == 0 || offset > end_max - size) return {};
    if (!ranges.empty() && offset < ranges.back().end()) return {};
    ranges.push_back({.offset = offset, .size = size});
  }
  return ranges;
}

inline bool has_list(const Write& op) { return op.xdata.contains(list); }

/// The ranges that a write changes: one for an ordinary write. Returns none if the list is invalid
/// or does not match the request. storage/posix rejects such a write, so it changes nothing.
inline std::vector<Range> of(const Write& op) {
  if (!has_list(op)) return {Range{.offset = op.offset, .size = op.data.size()}};
  std::vector<Range> ranges = decode(op.xdata.get_bytes(list).value_or(""));
  if (ranges.empty() || ranges.front().offset != op.offset || total_size(ranges) != op.data.size())
    return {};
  return ranges;
}

/// The number of writes that the request stands for, at least 1. Does not validate the list.
inline std::size_t count(const Write& op) {
  const std::size_t entries = op.xdata.get_bytes(list).value_or("").size() / entry_bytes;
  return std::clamp<std::size_t>(entries, 1, count_max);
}

}  // namespace ashlar::write_ranges
