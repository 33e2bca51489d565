// Operations on file data, shared by the synchronous, asynchronous and handle calls.
#pragma once

#include <span>

#include "client/libgfapi/instance/instance.h"

namespace ashlar::gfapi {

/// read_range and write_range run on the lane and split the range into fops that bricks accept.
/// `size` may be up to SSIZE_MAX. A read is short only at the end of the file. Both suspend.
Result<Read::Reply> read_range(Request& request, const FdPtr& fd, std::uint64_t offset,
                               std::size_t size);
struct Written {
  std::size_t bytes = 0;
  /// The file offset after the written data, also for a file opened with O_APPEND.
  std::uint64_t end = 0;
  Iatt prestat, poststat;
};
/// flags  O_SYNC or O_DSYNC make this write durable, as NFS-Ganesha expects of a stable write
Result<Written> write_range(Request& request, const FdPtr& fd, std::uint64_t offset,
                            const Payload& data, int flags = 0);

/// Copies the program's buffers into a payload. Runs on the program's thread.
Payload gather(std::span<const iovec> from);
/// Copies a payload into the program's buffers, and returns the number of bytes that fit.
std::size_t scatter(const Payload& data, std::span<const iovec> to);
std::size_t size_of(std::span<const iovec> segments);

Result<PrePostReply> sync(Request& request, const FdPtr& fd, bool data_only);
Result<PrePostReply> truncate_file(Request& request, const FdPtr& fd, std::int64_t size);
Result<PrePostReply> punch(Request& request, const FdPtr& fd, std::int64_t offset,
                           std::int64_t size);
Result<PrePostReply> zero(Request& request, const FdPtr& fd, std::int64_t offset,
                          std::int64_t size);

}  // namespace ashlar::gfapi
