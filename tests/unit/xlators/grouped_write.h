// Builds the request with which cluster/disperse sends a group of writes to a brick.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "core/fops.h"
#include "protocol/disperse/write_ranges.h"

namespace ashlar {

/// The bytes to write at each offset.
using WriteParts = std::map<std::uint64_t, std::string>;

/// An atomic write that raises the version by 1 and sets the file's size.
inline Write grouped_write(const FdPtr& fd, const WriteParts& parts, std::uint64_t size = 0) {
  Write op{.fd = fd, .offset = parts.begin()->first};
  std::vector<write_ranges::Range> ranges;
  for (const auto& [offset, bytes] : parts) {
    ranges.push_back({.offset = offset, .size = bytes.size()});
    op.data.append(IoBuf::copy_of(bytes));
  }
  op.xdata.set_bytes(write_ranges::list, write_ranges::encode(ranges));
  op.xdata.set_uint(disperse_keys::write_step, 1);
  op.xdata.set_uint(disperse_keys::write_size, size);
  op.xdata.set_uint(disperse_keys::write_targets, 0b111);
  return op;
}

/// `content` after the writes.
inline std::string with_parts(std::string content, const WriteParts& parts) {
  for (const auto& [offset, bytes] : parts) {
    if (content.size() < offset + bytes.size()) content.resize(offset + bytes.size());
    content.replace(offset, bytes.size(), bytes);
  }
  return content;
}

}  // namespace ashlar
