// The checksum with which a brick finds out, after a power loss, whether the unsynced writes to a
// fragment have reached the disk. See docs/internals/erasure-coding.md.
#pragma once

#include <cstdint>
#include <span>

#include "core/iobuf.h"
#include "core/result.h"
#include "protocol/disperse/write_ranges.h"

/// The checksum is a sum with one term for each chunk beyond the base, and one for the fragment's
/// version and size. A write therefore changes it by the terms of its own chunks. A chunk of zeros
/// has the term 0, like a hole. Any thread.
namespace ashlar::posix::tail_checksum {

std::uint32_t of_state(std::uint64_t version, std::uint64_t size);
/// `bytes` lie at `offset` of the fragment. Both are multiples of the chunk size.
std::uint32_t of_bytes(std::uint64_t offset, std::span<const std::byte> bytes);
/// `data` has the bytes of the ranges, one after another.
std::uint32_t of_write(std::span<const write_ranges::Range> ranges, const Payload& data);
/// Skips holes, and ends early at the end of the file. Blocks.
/// errors  fbig: the range has more data than `bytes_max` · those of the file system
Result<std::uint32_t> of_file(int fd, std::uint64_t begin, std::uint64_t end,
                              std::uint64_t bytes_max = UINT64_MAX);

}  // namespace ashlar::posix::tail_checksum
