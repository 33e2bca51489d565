// The directory of all shards, which clients and bricks must find under any mount. See
// docs/internals/sharding.md.
#pragma once

#include <cstdint>
#include <string_view>

#include "core/dict.h"
#include "core/gfid.h"
#include "protocol/encoding/big_endian.h"
#include "protocol/keys.h"

namespace ashlar::shard {

/// Its name in the root of the volume.
inline constexpr std::string_view directory_name = ".shard";
inline constexpr Gfid directory_gfid{.bytes = {0xbe, 0x31, 0x86, 0x38, 0xe8, 0xa0, 0x4c, 0x6d, 0x97,
                                               0x7d, 0x7a, 0x93, 0x7a, 0xa8, 0x48, 0x06}};

// The xattrs with the sizes of a sharded file (docs/internals/sharding.md), for code outside
// features/shard that has to recognize them.

/// Asks a lookup or a listing for both xattrs.
inline void request_sizes(Dict& xdata) {
  xdata.set_uint(block_size_key, 0);
  xdata.set_uint(sizes_key, 32);
}

/// Whether a sharded file's xattrs are invalid, or its block 0 is longer than the whole file.
inline bool has_suspect_size(const Iatt& block_0, const Dict& xattrs) {
  const auto block_size = xattrs.get_bytes(block_size_key);
  if (!block_size || !block_0.is_regular()) return false;
  const std::string_view sizes = xattrs.get_bytes(sizes_key).value_or("");
  if (block_size->size() != 8 || sizes.size() != 32) return true;
  const std::uint64_t size = from_big_endian(sizes), blocks = from_big_endian(sizes.substr(16));
  return size > INT64_MAX || blocks > INT64_MAX || size < block_0.size;
}

}  // namespace ashlar::shard
