// What geo-replication must know of sharded files (docs/internals/sharding.md).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "protocol/cluster/shard_directory.h"
#include "protocol/encoding/big_endian.h"
#include "xlators/features/georep/site.h"

namespace ashlar::georep::shards {

using shard::directory_gfid;
using shard::directory_name;

inline Name name_of(const Gfid& file, std::uint64_t block) {
  return {directory_gfid, file.text() + '.' + std::to_string(block)};
}

/// The sharded file of which the name is a shard.
inline std::optional<Gfid> file_of(const Name& name) {
  if (name.parent != directory_gfid) return std::nullopt;
  return Gfid::parse(std::string_view(name.name).substr(0, Gfid::text_length));
}

/// The big-endian number with which the xattr begins; 0 if it is missing.
inline std::uint64_t number_in(const Dict& xattrs, std::string_view name) {
  return from_big_endian(xattrs.get_bytes(name).value_or(""));
}

/// The last block of the file that has these xattrs; 0 if the file has no shards.
inline std::uint64_t last_block(const Dict& xattrs) {
  const std::uint64_t size = number_in(xattrs, shard::sizes_key.text);
  const std::uint64_t block_bytes = number_in(xattrs, shard::block_size_key.text);
  return size == 0 || block_bytes == 0 ? 0 : (size - 1) / block_bytes;
}

}  // namespace ashlar::georep::shards
