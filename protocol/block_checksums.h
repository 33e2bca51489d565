// The checksums of a file's blocks, as bricks keep them and as short-circuit reads verify them.
// See docs/internals/checksums.md.
#pragma once

#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "core/iobuf.h"
#include "core/storage/file_read.h"
#include "protocol/bitrot.h"
#include "protocol/crc32c.h"

/// Any thread. The functions that take a descriptor block.
namespace ashlar::block_checksums {

using bitrot::block_bytes;
using bitrot::Blocks;
using Sums = std::vector<std::uint32_t>;

/// The checksums of the first blocks are in an xattr. That of block N beyond them is at offset
/// 4 * N of the file's checksum file.
inline constexpr std::uint64_t blocks_in_xattr = 8;

/// Completes the checksum of a block of which `crc` covers the first `bytes`; the rest is zeros.
inline std::uint32_t padded(std::uint32_t crc, std::size_t bytes) {
  static constexpr std::array<std::byte, block_bytes> zeros{};
  return crc32c(std::span(zeros).subspan(bytes), crc);
}

/// The checksum of a block that begins with `data`. That of a hole is 0.
inline std::uint32_t of(std::span<const std::byte> data) {
  return padded(crc32c(data, 0), data.size());
}

/// Reads a block and returns its checksum, with `known` in place of its bytes from `known_at` on.
/// Empty if the block cannot be read; errno has the cause.
inline std::optional<std::uint32_t> of_block(int fd, std::uint64_t block,
                                             std::span<const std::byte> known = {},
                                             std::size_t known_at = 0) {
  const IoBuf buffer = IoBuf::allocate(block_bytes);
  // A single pread is also short if it reaches a bad sector.
  const ssize_t got = read_fully(fd, buffer.data(), block_bytes, block * block_bytes);
  if (got < 0) {
    errno = static_cast<int>(-got);
    return std::nullopt;
  }
  std::fill(buffer.data() + got, buffer.data() + block_bytes, std::byte{0});
  std::ranges::copy(known, buffer.data() + known_at);
  return of(buffer.bytes());
}

/// Fills `sums`, which holds zeros, from a checksum file. Returns false if it cannot be read.
inline bool read_sums(int fd, std::uint64_t first_block, std::span<std::uint32_t> sums) {
  const std::span<std::byte> bytes = std::as_writable_bytes(sums);
  return read_fully(fd, bytes.data(), bytes.size(), first_block * sizeof(std::uint32_t)) >= 0;
}

inline Errno write_sums(int fd, std::uint64_t first_block, std::span<const std::uint32_t> sums) {
  errno = ENOSPC;  // the cause of a short write
  const auto offset = static_cast<off_t>(first_block * sizeof(std::uint32_t));
  const ssize_t put = ::pwrite(fd, sums.data(), sums.size_bytes(), offset);
  return std::cmp_equal(put, sums.size_bytes()) ? Errno::ok : last_errno();
}

/// The checksums of `data`, which begins with a block.
inline Sums of_blocks(std::span<const std::byte> data) {
  Sums sums;
  for (std::size_t at = 0; at < data.size(); at += block_bytes)
    sums.push_back(of(data.subspan(at, std::min<std::size_t>(block_bytes, data.size() - at))));
  return sums;
}

/// Compares `data`, which was read from `fd` at `offset`, with `sums`, which begin with the block
/// of that offset and may end early. Returns the blocks that differ.
/// cost  1 syscall for each block of which `data` has only a part, unless the file ends there
inline std::vector<std::uint64_t> mismatches(int fd, std::span<const std::byte> data,
                                             std::uint64_t offset, bool is_end_of_file,
                                             const Sums& sums) {
  std::vector<std::uint64_t> bad;
  std::uint64_t block = offset / block_bytes;
  std::size_t at = offset % block_bytes;
  for (const std::uint32_t expected : sums) {
    const auto part = data.first(std::min<std::size_t>(data.size(), block_bytes - at));
    const bool is_whole = at == 0 && (part.size() == block_bytes || is_end_of_file);
    if ((is_whole ? of(part) : of_block(fd, block, part, at)) != expected) bad.push_back(block);
    data = data.subspan(part.size());
    at = 0;
    ++block;
  }
  return bad;
}

}  // namespace ashlar::block_checksums
