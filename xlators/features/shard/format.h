// The on-disk format of sharded files, which is GlusterFS's. See docs/internals/sharding.md.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/gfid.h"
#include "core/keys.h"
#include "protocol/cluster/shard_directory.h"
#include "protocol/inode_keys.h"

namespace ashlar::shard {

using shard_keys::reach_key;
inline constexpr std::string_view own_prefix = "trusted.glusterfs.shard.";

/// The subdirectory of /.shard that holds the removal markers.
inline constexpr std::string_view markers_name = ".remove_me";
inline constexpr Gfid markers_gfid{.bytes = {0x77, 0xdd, 0x5a, 0x45, 0xdb, 0xf5, 0x45, 0x92, 0xb3,
                                             0x1b, 0xb4, 0x40, 0x38, 0x23, 0x02, 0xe9}};

/// Name of the shard that is block `index` of the file; block 0 is the file itself.
std::string shard_name(const Gfid& file, std::uint64_t index);

/// The value of sizes_key: the size and allocation of the whole file.
struct Sizes {
  std::uint64_t size = 0;    ///< In bytes.
  std::uint64_t blocks = 0;  ///< In units of 512 bytes, over all shards.
  /// Rises when the file shrinks, and when the data beyond its end has been removed. An Ashlar
  /// extension that GlusterFS leaves unchanged.
  std::uint64_t truncations = 0;
  /// Changes when a client has left unsynced writes in shards. Also an Ashlar extension.
  std::uint64_t write_stamp = 0;

  /// Also encodes differences, in two's complement.
  std::string encode() const;
  /// Returns nothing if the value is malformed.
  static std::optional<Sizes> parse(std::string_view xattr);
  friend bool operator==(const Sizes&, const Sizes&) = default;
};

std::string encode_block_size(std::uint64_t bytes);
/// Returns nothing if the value is malformed or 0.
std::optional<std::uint64_t> parse_block_size(std::string_view xattr);

/// The part of a range that lies within one block.
struct Part {
  std::uint64_t block = 0;   ///< Index.
  std::uint64_t offset = 0;  ///< In the block.
  std::uint64_t size = 0;
  std::uint64_t start = 0;  ///< In the file.
  friend bool operator==(const Part&, const Part&) = default;
};
/// The part of the range from `offset` to `end` in a block that the range touches.
Part part_in(std::uint64_t block, std::uint64_t offset, std::uint64_t end,
             std::uint64_t block_size);
/// Returns the parts in file order; none for an empty range. `offset + size` must not overflow.
std::vector<Part> split(std::uint64_t offset, std::uint64_t size, std::uint64_t block_size);

/// Index of the last block of a file; 0 for an empty one.
constexpr std::uint64_t last_block(std::uint64_t file_size, std::uint64_t block_size) {
  return file_size == 0 ? 0 : (file_size - 1) / block_size;
}

}  // namespace ashlar::shard
