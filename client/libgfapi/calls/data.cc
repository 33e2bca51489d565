// The synchronous calls on file data: read, write, seek, sync, allocation and copy_file_range.
#include <fcntl.h>

#include <limits>

#include "client/libgfapi/calls/attributes.h"
#include "client/libgfapi/calls/io.h"
#include "client/libgfapi/calls/offset_use.h"

namespace ashlar::gfapi {
namespace {

constexpr std::int64_t offset_max = std::numeric_limits<std::int64_t>::max();

std::span<const iovec> segments(const iovec* iov, int count) {
  return {iov, static_cast<std::size_t>(std::max(count, 0))};
}

bool fits(std::int64_t offset, std::size_t size) {
  return offset >= 0 && size <= static_cast<std::uint64_t>(offset_max - offset);
}

ssize_t read_at(glfs_fd_t* file, std::span<const iovec> into, std::int64_t offset,
                struct glfs_stat* poststat) {
  if (!fits(offset, size_of(into))) return failed(EINVAL);
  const Result<Read::Reply> reply = serve_file(file, [&](Request& request, const FdPtr& fd) {
    return read_range(request, fd, static_cast<std::uint64_t>(offset), size_of(into));
  });
  if (!reply) return failed(reply.error());
  to_glfs_stat(reply->stat, poststat);
  return static_cast<ssize_t>(scatter(reply->data, into));
}

/// `end`, unless null, receives the file offset that follows the written data.
ssize_t write_at(glfs_fd_t* file, std::span<const iovec> from, std::int64_t offset, int flags,
                 std::int64_t* end, struct glfs_stat* prestat, struct glfs_stat* poststat) {
  if (!fits(offset, size_of(from))) return failed(EINVAL);
  const Payload data = gather(from);
  const Result<Written> written = serve_file(file, [&](Request& request, const FdPtr& fd) {
    return write_range(request, fd, static_cast<std::uint64_t>(offset), data, flags);
  });
  if (!written) return failed(written.error());
  to_glfs_stat(written->prestat, prestat);
  to_glfs_stat(written->poststat, poststat);
  if (end) *end = static_cast<std::int64_t>(written->end);
  return static_cast<ssize_t>(written->bytes);
}

ssize_t read_here(glfs_fd_t* given, std::span<const iovec> into) {
  const FileUse file(given);
  if (!file) return failed(EBADF);
  OffsetUse use(file->offset, size_of(into));
  const ssize_t got = read_at(given, into, use.start(), nullptr);
  use.end_read(got > 0 ? static_cast<std::size_t>(got) : 0);
  return got;
}

ssize_t write_here(glfs_fd_t* given, std::span<const iovec> from, int flags) {
  const FileUse file(given);
  if (!file) return failed(EBADF);
  std::int64_t end = 0;
  OffsetUse use(file->offset, size_of(from));
  const ssize_t put = write_at(given, from, use.start(), flags, &end, nullptr, nullptr);
  use.end_write(put > 0 ? end : use.start());
  return put;
}

/// Runs a call whose reply holds the attributes before and after the change.
template <class F>
int change(glfs_fd_t* file, struct glfs_stat* prestat, struct glfs_stat* poststat, F&& body) {
  const Result<PrePostReply> reply = serve_file(file, body);
  if (!reply) return failed(reply.error());
  to_glfs_stat(reply->prestat, prestat);
  to_glfs_stat(reply->poststat, poststat);
  return 0;
}

/// Copies through this client when the volume cannot copy on the bricks. It copies at most 4 MiB,
/// since a short count is legal.
Result<CopyFileRange::Reply> copy_here(Request& request, const CopyFileRange& copy) {
  constexpr std::size_t bytes_max = 4 << 20;
  TRY(const Read::Reply read,
      read_range(request, copy.from, copy.off_in, std::min<std::size_t>(copy.size, bytes_max)));
  TRY(const Written written, write_range(request, copy.to, copy.off_out, read.data));
  return CopyFileRange::Reply{.copied = static_cast<std::uint32_t>(written.bytes),
                              .stat = read.stat,
                              .prestat = written.prestat,
                              .poststat = written.poststat};
}

bool is_not_offered(Errno code) {
  return code == Errno::opnotsupp || code == Errno::nosys || code == Errno::xdev;
}

/// Returns the offset that glfs_lseek moves to.
/// errors  inval: unknown `whence` · nxio: no data or hole at or after `offset`
Result<std::int64_t> seek(glfs_fd& file, std::int64_t offset, int whence) {
  if (whence == SEEK_SET) return offset;
  if (whence == SEEK_CUR) return file.offset + offset;
  if (whence != SEEK_END && whence != SEEK_DATA && whence != SEEK_HOLE) return fail(Errno::inval);
  return serve_file(&file, [&](Request& request, const FdPtr& fd) -> Result<std::int64_t> {
    if (whence == SEEK_END) {
      TRY(const Iatt stat, attributes_of(request, fd));
      return static_cast<std::int64_t>(stat.size) + offset;
    }
    if (offset < 0) return fail(Errno::nxio);
    Seek ask{.fd = fd,
             .offset = static_cast<std::uint64_t>(offset),
             .what = whence == SEEK_DATA ? SeekWhat::data : SeekWhat::hole};
    TRY(const Seek::Reply reply, request.send(ask));
    return static_cast<std::int64_t>(reply.offset);
  });
}

}  // namespace
}  // namespace ashlar::gfapi

using namespace ashlar;
using namespace ashlar::gfapi;

extern "C" {

off_t glfs_lseek(glfs_fd_t* fd, off_t offset, int whence) noexcept {
  const FileUse file(fd);
  if (!file) return failed(EBADF);
  const Result<std::int64_t> found = seek(*file, offset, whence);
  if (!found) return failed(found.error());
  if (*found < 0) return failed(EINVAL);
  file->offset = *found;
  return *found;
}

ssize_t glfs_read(glfs_fd_t* fd, void* buf, size_t count, int) noexcept {
  const iovec one{.iov_base = buf, .iov_len = count};
  return read_here(fd, {&one, 1});
}
ssize_t glfs_readv(glfs_fd_t* fd, const struct iovec* iov, int iovcnt, int) noexcept {
  return read_here(fd, segments(iov, iovcnt));
}
ssize_t glfs_pread(glfs_fd_t* fd, void* buf, size_t count, off_t offset, int,
                   struct glfs_stat* poststat) noexcept {
  const iovec one{.iov_base = buf, .iov_len = count};
  return read_at(fd, {&one, 1}, offset, poststat);
}
ssize_t glfs_preadv(glfs_fd_t* fd, const struct iovec* iov, int iovcnt, off_t offset,
                    int) noexcept {
  return read_at(fd, segments(iov, iovcnt), offset, nullptr);
}

ssize_t glfs_write(glfs_fd_t* fd, const void* buf, size_t count, int flags) noexcept {
  const iovec one{.iov_base = const_cast<void*>(buf), .iov_len = count};
  return write_here(fd, {&one, 1}, flags);
}
ssize_t glfs_writev(glfs_fd_t* fd, const struct iovec* iov, int iovcnt, int flags) noexcept {
  return write_here(fd, segments(iov, iovcnt), flags);
}
ssize_t glfs_pwrite(glfs_fd_t* fd, const void* buf, size_t count, off_t offset, int flags,
                    struct glfs_stat* prestat, struct glfs_stat* poststat) noexcept {
  const iovec one{.iov_base = const_cast<void*>(buf), .iov_len = count};
  return write_at(fd, {&one, 1}, offset, flags, nullptr, prestat, poststat);
}
ssize_t glfs_pwritev(glfs_fd_t* fd, const struct iovec* iov, int iovcnt, off_t offset,
                     int flags) noexcept {
  return write_at(fd, segments(iov, iovcnt), offset, flags, nullptr, nullptr, nullptr);
}

int glfs_fsync(glfs_fd_t* fd, struct glfs_stat* prestat, struct glfs_stat* poststat) noexcept {
  return change(fd, prestat, poststat,
                [](Request& request, const FdPtr& open) { return sync(request, open, false); });
}
int glfs_fdatasync(glfs_fd_t* fd, struct glfs_stat* prestat, struct glfs_stat* poststat) noexcept {
  return change(fd, prestat, poststat,
                [](Request& request, const FdPtr& open) { return sync(request, open, true); });
}
int glfs_ftruncate(glfs_fd_t* fd, off_t length, struct glfs_stat* prestat,
                   struct glfs_stat* poststat) noexcept {
  return change(fd, prestat, poststat, [=](Request& request, const FdPtr& open) {
    return truncate_file(request, open, length);
  });
}

int glfs_fallocate(glfs_fd_t* fd, int keep_size, off_t offset, size_t len) noexcept {
  if (!fits(offset, len)) return failed(EINVAL);
  return change(fd, nullptr, nullptr, [=](Request& request, const FdPtr& open) {
    Fallocate op{.fd = open,
                 .flags = keep_size ? std::uint32_t{FALLOC_FL_KEEP_SIZE} : 0,
                 .offset = static_cast<std::uint64_t>(offset),
                 .size = len};
    return request.send(op);
  });
}
int glfs_discard(glfs_fd_t* fd, off_t offset, size_t len) noexcept {
  return change(fd, nullptr, nullptr, [=](Request& request, const FdPtr& open) {
    return punch(request, open, offset, static_cast<std::int64_t>(len));
  });
}
int glfs_zerofill(glfs_fd_t* fd, off_t offset, off_t len) noexcept {
  return change(fd, nullptr, nullptr, [=](Request& request, const FdPtr& open) {
    return zero(request, open, offset, len);
  });
}

ssize_t glfs_copy_file_range(glfs_fd_t* fd_in, off_t* off_in, glfs_fd_t* fd_out, off_t* off_out,
                             size_t len, unsigned int flags, struct glfs_stat* statbuf,
                             struct glfs_stat* prestat, struct glfs_stat* poststat) noexcept {
  // The protocol's size has 32 bits, and a short copy is legal.
  constexpr std::size_t copy_max = 1 << 30;
  const FileUse from(fd_in), to(fd_out);
  if (!from || !to) return failed(EBADF);
  if (from->instance != to->instance) return failed(EXDEV);
  const std::int64_t start = off_in ? *off_in : from->offset.load();
  const std::int64_t target = off_out ? *off_out : to->offset.load();
  if (!fits(start, len) || !fits(target, len)) return failed(EINVAL);
  const auto reply =
      serve_file(fd_in, [&](Request& request, const FdPtr& source) -> Result<CopyFileRange::Reply> {
        TRY(const FdPtr sink, request.use(*to));
        CopyFileRange copy{.from = source,
                           .to = sink,
                           .off_in = static_cast<std::uint64_t>(start),
                           .off_out = static_cast<std::uint64_t>(target),
                           .size = static_cast<std::uint32_t>(std::min(len, copy_max)),
                           .flag = flags};
        Result<CopyFileRange::Reply> copied = request.send(copy);
        if (copied || !is_not_offered(copied.error().code)) return copied;
        return copy_here(request, copy);
      });
  if (!reply) return failed(reply.error());
  to_glfs_stat(reply->stat, statbuf);
  to_glfs_stat(reply->prestat, prestat);
  to_glfs_stat(reply->poststat, poststat);
  const std::int64_t copied = reply->copied;
  if (off_in)
    *off_in = start + copied;
  else
    from->offset = start + copied;
  if (off_out)
    *off_out = target + copied;
  else
    to->offset = target + copied;
  return copied;
}

}  // extern "C"
