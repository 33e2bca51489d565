// The xattrs with the sizes of a sharded file (docs/internals/sharding.md), for code outside
// features/shard that has to recognize them.
#pragma once

#include <endian.h>

#include <array>
#include <cstdint>
#include <cstring>

#include "core/dict.h"
#include "core/keys.h"

namespace ashlar::shard {

inline constexpr KeyName block_size_key{"trusted.glusterfs.shard.block-size"};
inline constexpr KeyName sizes_key{"trusted.glusterfs.shard.file-size"};

/// Asks a lookup or a listing for both xattrs.
inline void request_sizes(Dict& xdata) {
  xdata.set_uint(block_size_key, 0);
  xdata.set_uint(sizes_key, 32);
}

/// Whether a sharded file's xattrs are invalid, or its block 0 is longer than the whole file.
inline bool has_suspect_size(const Iatt& block_0, const Dict& xattrs) {
  const auto block_size = xattrs.get_bytes(block_size_key);
  if (!block_size || !block_0.is_regular()) return false;
  std::array<std::uint64_t, 4> words{};
  const std::string_view sizes = xattrs.get_bytes(sizes_key).value_or("");
  if (block_size->size() != sizeof words[0] || sizes.size() != sizeof words) return true;
  std::memcpy(words.data(), sizes.data(), sizeof words);
  const std::uint64_t size = be64toh(words[0]), blocks = be64toh(words[2]);
  return size > INT64_MAX || blocks > INT64_MAX || size < block_0.size;
}

}  // namespace ashlar::shard
