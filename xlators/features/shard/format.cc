// Encodes the shard xattrs and names, and splits ranges into blocks.
#include "xlators/features/shard/format.h"

#include <algorithm>

namespace ashlar::shard {
namespace {

void append_number(std::string& out, std::uint64_t number) {
  for (int shift = 56; shift >= 0; shift -= 8) out.push_back(static_cast<char>(number >> shift));
}

std::uint64_t read_number(std::string_view bytes) {
  std::uint64_t number = 0;
  for (const unsigned char byte : bytes.substr(0, 8)) number = number << 8 | byte;
  return number;
}

}  // namespace

std::string shard_name(const Gfid& file, std::uint64_t index) {
  return file.text() + "." + std::to_string(index);
}

std::string Sizes::encode() const {
  std::string xattr;
  for (const std::uint64_t number : {size, std::uint64_t{0}, blocks, truncations})
    append_number(xattr, number);
  return xattr;
}

std::optional<Sizes> Sizes::parse(std::string_view xattr) {
  if (xattr.size() != 32) return std::nullopt;
  return Sizes{.size = read_number(xattr),
               .blocks = read_number(xattr.substr(16)),
               .truncations = read_number(xattr.substr(24))};
}

std::string encode_block_size(std::uint64_t bytes) {
  std::string xattr;
  append_number(xattr, bytes);
  return xattr;
}

std::optional<std::uint64_t> parse_block_size(std::string_view xattr) {
  if (xattr.size() != 8 || read_number(xattr) == 0) return std::nullopt;
  return read_number(xattr);
}

std::vector<Part> split(std::uint64_t offset, std::uint64_t size, std::uint64_t block_size) {
  std::vector<Part> parts;
  for (const std::uint64_t end = offset + size; offset < end;) {
    const std::uint64_t inside = offset % block_size;
    const std::uint64_t length = std::min(end - offset, block_size - inside);
    parts.push_back(
        {.block = offset / block_size, .offset = inside, .size = length, .start = offset});
    offset += length;
  }
  return parts;
}

}  // namespace ashlar::shard
