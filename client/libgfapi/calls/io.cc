// Splits reads and writes into fops, and copies data between the program's buffers and IoBufs.
#include "client/libgfapi/calls/io.h"

#include <fcntl.h>

#include <algorithm>
#include <cstring>

#include "protocol/keys.h"

namespace ashlar::gfapi {
namespace {

/// The largest read or write fop, the same as on a FUSE mount.
constexpr std::size_t segment_bytes = 1 << 20;
/// The number of read fops that one call has in flight.
constexpr std::size_t segments_max = 16;

struct Segment {
  std::uint64_t offset;
  std::size_t size;
};

}  // namespace

std::size_t size_of(std::span<const iovec> segments) {
  std::size_t size = 0;
  for (const iovec& segment : segments) size += segment.iov_len;
  return size;
}

Payload gather(std::span<const iovec> from) {
  Payload data;
  std::size_t left = size_of(from);
  auto segment = from.begin();
  std::size_t used = 0;  // of `segment`
  while (left > 0) {
    const IoBuf buffer = IoBuf::allocate(std::min(left, segment_bytes));
    for (std::size_t done = 0; done < buffer.size();) {
      const std::size_t count = std::min(buffer.size() - done, segment->iov_len - used);
      std::memcpy(buffer.data() + done, static_cast<const std::byte*>(segment->iov_base) + used,
                  count);
      done += count;
      used += count;
      if (used == segment->iov_len) {
        ++segment;
        used = 0;
      }
    }
    left -= buffer.size();
    data.append(buffer);
  }
  return data;
}

std::size_t scatter(const Payload& data, std::span<const iovec> to) {
  std::size_t done = 0;
  auto segment = to.begin();
  std::size_t used = 0;
  for (const IoBuf& buffer : data.buffers()) {
    for (std::size_t taken = 0; taken < buffer.size();) {
      while (segment != to.end() && used == segment->iov_len) {
        ++segment;
        used = 0;
      }
      if (segment == to.end()) return done;
      const std::size_t count = std::min(buffer.size() - taken, segment->iov_len - used);
      std::memcpy(static_cast<std::byte*>(segment->iov_base) + used, buffer.data() + taken, count);
      taken += count;
      used += count;
      done += count;
    }
  }
  return done;
}

Result<Read::Reply> read_range(Request& request, const FdPtr& fd, std::uint64_t offset,
                               std::size_t size) {
  // Checked here because a cache in the graph would not check the open mode.
  if ((fd->flags() & O_ACCMODE) == O_WRONLY || (fd->flags() & O_PATH)) return fail(Errno::badf);
  if (size == 0) return Read::Reply{};
  if (size <= segment_bytes) {
    Read read{.fd = fd, .offset = offset, .size = static_cast<std::uint32_t>(size)};
    return request.send(read);
  }
  Read::Reply whole;
  while (whole.data.size() < size) {
    std::vector<Segment> segments;
    std::uint64_t at = offset + whole.data.size();
    const std::uint64_t end = offset + size;
    for (; at < end && segments.size() < segments_max; at += segments.back().size)
      segments.push_back({.offset = at, .size = std::min<std::size_t>(segment_bytes, end - at)});
    auto replies = parallel(segments, [&](const Segment& segment) {
      Call own = request.call();
      Read read{
          .fd = fd, .offset = segment.offset, .size = static_cast<std::uint32_t>(segment.size)};
      return request.send_as(own, read);
    });
    for (std::size_t i = 0; i < replies.size(); ++i) {
      if (!replies[i]) return std::unexpected(replies[i].error());
      whole.data.append(replies[i]->data);
      whole.stat = replies[i]->stat;
      if (replies[i]->data.size() < segments[i].size) return whole;
    }
  }
  return whole;
}

Result<Written> write_range(Request& request, const FdPtr& fd, std::uint64_t offset,
                            const Payload& data, int flags) {
  if ((fd->flags() & O_ACCMODE) == O_RDONLY) return fail(Errno::badf);
  Written written{.end = offset};
  if (fd->flags() & O_APPEND) {
    // Bricks append whatever offset is given, but translators that order other fops against this
    // write need the real offset.
    Fstat ask{.fd = fd};
    ask.xdata.set_uint(append_keys::offset_only, 1);
    TRY(const Fstat::Reply now, request.send(ask));
    written.end = now.stat.size;
  }
  for (const IoBuf& buffer : data.buffers()) {
    Write write{.fd = fd,
                .offset = written.end,
                .flag = static_cast<std::uint32_t>(flags & (O_SYNC | O_DSYNC)),
                .data = Payload(buffer)};
    const Result<Write::Reply> reply = request.send(write);
    if (!reply && written.bytes == 0) return std::unexpected(reply.error());
    if (!reply) break;
    if (written.bytes == 0) written.prestat = reply->prestat;
    written.poststat = reply->poststat;
    written.bytes += reply->written;
    written.end += reply->written;
    if (reply->written < buffer.size()) break;
  }
  return written;
}

Result<PrePostReply> sync(Request& request, const FdPtr& fd, bool data_only) {
  if (fd->inode()->is_dir()) {
    Fsyncdir op{.fd = fd, .datasync = data_only};
    TRY_VOID(request.send(op));
    TRY_VOID(request.volume().sync_errors.take_for_directory(fd->gfid()));
    return PrePostReply{};
  }
  Fsync op{.fd = fd, .datasync = data_only};
  TRY(PrePostReply reply, request.send(op));
  TRY_VOID(request.volume().sync_errors.take(fd->gfid()));
  return reply;
}

Result<PrePostReply> truncate_file(Request& request, const FdPtr& fd, std::int64_t size) {
  if (size < 0) return fail(Errno::inval);
  Ftruncate op{.fd = fd, .offset = static_cast<std::uint64_t>(size)};
  return request.send(op);
}

Result<PrePostReply> punch(Request& request, const FdPtr& fd, std::int64_t offset,
                           std::int64_t size) {
  if (offset < 0 || size < 0) return fail(Errno::inval);
  Discard op{.fd = fd,
             .offset = static_cast<std::uint64_t>(offset),
             .size = static_cast<std::uint64_t>(size)};
  return request.send(op);
}

Result<PrePostReply> zero(Request& request, const FdPtr& fd, std::int64_t offset,
                          std::int64_t size) {
  if (offset < 0 || size < 0) return fail(Errno::inval);
  Zerofill op{.fd = fd,
              .offset = static_cast<std::uint64_t>(offset),
              .size = static_cast<std::uint64_t>(size)};
  return request.send(op);
}

}  // namespace ashlar::gfapi
