// Encodes the shard xattrs and names, and splits ranges into blocks.
#include "xlators/features/shard/format.h"

#include <algorithm>

#include "core/runtime/invariant.h"
#include "protocol/encoding/big_endian.h"

namespace ashlar::shard {

std::string shard_name(const Gfid& file, std::uint64_t index) {
  return file.text() + "." + std::to_string(index);
}

std::string Sizes::encode() const {
  std::string xattr;
  for (const std::uint64_t number : {size, write_stamp, blocks, truncations})
    xattr += to_big_endian(number);
  return xattr;
}

std::optional<Sizes> Sizes::parse(std::string_view xattr) {
  if (xattr.size() != 32) return std::nullopt;
  return Sizes{.size = from_big_endian(xattr),
               .blocks = from_big_endian(xattr.substr(16)),
               .truncations = from_big_endian(xattr.substr(24)),
               .write_stamp = from_big_endian(xattr.substr(8))};
}

std::string encode_block_size(std::uint64_t bytes) { return to_big_endian(bytes); }

std::optional<std::uint64_t> parse_block_size(std::string_view xattr) {
  if (xattr.size() != 8 || from_big_endian(xattr) == 0) return std::nullopt;
  return from_big_endian(xattr);
}

Part part_in(std::uint64_t block, std::uint64_t offset, std::uint64_t end,
             std::uint64_t block_size) {
  const std::uint64_t start = std::max(offset, block * block_size), inside = start % block_size;
  return {.block = block,
          .offset = inside,
          .size = std::min(end - start, block_size - inside),
          .start = start};
}

std::vector<Part> split(std::uint64_t offset, std::uint64_t size, std::uint64_t block_size) {
  invariant(size <= UINT32_MAX, "only the range of one read, write or copy is split in memory");
  std::vector<Part> parts;
  for (const std::uint64_t end = offset + size; offset < end; offset += parts.back().size)
    parts.push_back(part_in(offset / block_size, offset, end, block_size));
  return parts;
}

}  // namespace ashlar::shard
