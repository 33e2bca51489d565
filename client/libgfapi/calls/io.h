#pragma once

#include <span>

#include "client/libgfapi/instance/instance.h"

namespace ashlar::gfapi {

/// Reads and writes on the lane, in pieces that bricks take. `size` up to SSIZE_MAX; a short count is legal. Suspend.
Result<Read::Reply> read_range(Request& request, const FdPtr& fd, std::uint64_t offset,
                               std::size_t size);
struct Written {
  std::size_t bytes = 0;
  std::uint64_t end =
      0;  ///< Of the data in the file; where it lies when the file is opened with O_APPEND.
  Iatt prestat, poststat;
};
Result<Written> write_range(Request& request, const FdPtr& fd, std::uint64_t offset,
                            const Payload& data);

/// The program's memory ↔ the library's. On the program's threads.
Payload gather(std::span<const iovec> from);
/// Bytes that had room.
std::size_t scatter(const Payload& data, std::span<const iovec> to);
std::size_t size_of(std::span<const iovec> segments);

Result<PrePostReply> sync(Request& request, const FdPtr& fd, bool data_only);
Result<PrePostReply> truncate_file(Request& request, const FdPtr& fd, std::int64_t size);
Result<PrePostReply> punch(Request& request, const FdPtr& fd, std::int64_t offset,
                           std::int64_t size);
Result<PrePostReply> zero(Request& request, const FdPtr& fd, std::int64_t offset,
                          std::int64_t size);

}  // namespace ashlar::gfapi
