// Positional reads from local files, for use in offloaded work.
#pragma once

#include <sys/types.h>

#include <cstddef>
#include <cstdint>

namespace ashlar {

/// Returns EIO for the errors of the block layer, and otherwise `code`. They reach O_DIRECT reads
/// and syncs unchanged, for example ENODATA for a bad sector, and mean something else in a reply.
int fold_device_error(int code);

/// Larger transfers take longer than a switch of threads, however quick the disk is.
inline constexpr std::size_t brief_bytes_max = 256 * 1024;

/// Reads `size` bytes, or fewer only if the file ends first. May wait for the disk: for
/// offload_paced. Returns the number of bytes, or minus errno if any part cannot be read.
ssize_t read_fully(int fd, std::byte* data, std::size_t size, std::uint64_t offset);
/// Reads what is in the page cache: for offload_brief. Bytes read, or minus errno: EAGAIN,
/// EOPNOTSUPP.
ssize_t read_cached(int fd, std::byte* data, std::size_t size, std::uint64_t offset);

}  // namespace ashlar
