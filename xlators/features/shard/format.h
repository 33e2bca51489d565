#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/gfid.h"
#include "core/keys.h"
#include "protocol/inode_keys.h"

// What GlusterFS's sharding has on the bricks. source  `spec/cluster.md` §5.1 to §5.3
namespace ashlar::shard {

inline constexpr KeyName block_size_key{"trusted.glusterfs.shard.block-size"};
inline constexpr KeyName sizes_key{"trusted.glusterfs.shard.file-size"};
using shard_keys::reach_key;
inline constexpr std::string_view own_prefix = "trusted.glusterfs.shard.";

/// The directory of all shards, in the root, and the one below it for files whose shards must go.
inline constexpr std::string_view directory_name = ".shard";
inline constexpr std::string_view marks_name = ".remove_me";
inline constexpr Gfid directory_gfid{.bytes = {0xbe, 0x31, 0x86, 0x38, 0xe8, 0xa0, 0x4c, 0x6d, 0x97,
                                               0x7d, 0x7a, 0x93, 0x7a, 0xa8, 0x48, 0x06}};
inline constexpr Gfid marks_gfid{.bytes = {0x77, 0xdd, 0x5a, 0x45, 0xdb, 0xf5, 0x45, 0x92, 0xb3,
                                           0x1b, 0xb4, 0x40, 0x38, 0x23, 0x02, 0xe9}};

/// Name of the shard that is block `index` of the file; block 0 is the file itself.
std::string shard_name(const Gfid& file, std::uint64_t index);

/// What a sharded file's own attributes do not tell.
struct Sizes {
  std::uint64_t size = 0;    ///< Bytes.
  std::uint64_t blocks = 0;  ///< Of 512 bytes, in all shards.
  /// How often it got shorter: shards that were there before may have gone. Ashlar's own; GlusterFS leaves it alone.
  std::uint64_t cuts = 0;

  /// Also differences, as two's complement.
  std::string encode() const;
  /// Nothing when it is no such xattr.
  static std::optional<Sizes> parse(std::string_view xattr);
  friend bool operator==(const Sizes&, const Sizes&) = default;
};

std::string encode_block_size(std::uint64_t bytes);
/// Nothing when it is no such xattr, or 0.
std::optional<std::uint64_t> parse_block_size(std::string_view xattr);

/// The share of one block in a range of the file.
struct Part {
  std::uint64_t block = 0;   ///< Index.
  std::uint64_t offset = 0;  ///< In the block.
  std::uint64_t size = 0;
  std::uint64_t start = 0;  ///< In the file.
  friend bool operator==(const Part&, const Part&) = default;
};
/// In the file's order; none for an empty range. `offset + size` does not overflow.
std::vector<Part> split(std::uint64_t offset, std::uint64_t size, std::uint64_t block_size);

/// Index of the last block of a file; 0 for an empty one.
constexpr std::uint64_t last_block(std::uint64_t file_size, std::uint64_t block_size) {
  return file_size == 0 ? 0 : (file_size - 1) / block_size;
}

}  // namespace ashlar::shard
