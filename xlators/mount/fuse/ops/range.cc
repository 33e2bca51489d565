// Operations on ranges of open files: fallocate, lseek, copy_file_range.
#include <fcntl.h>
#include <linux/falloc.h>
#include <unistd.h>

#include "xlators/mount/fuse/request.h"

namespace ashlar::fuse {
namespace {

// ZEROFILL has no KEEP_SIZE flag, so the range is clipped to the end of the file.
Result<std::uint64_t> clip_to_file(Request& request, const FdPtr& fd, std::uint64_t offset,
                                   std::uint64_t size) {
  Fstat op{.fd = fd};
  TRY(Fstat::Reply reply, request.send(op));
  const std::uint64_t file_size = reply.stat.size;
  return offset >= file_size ? 0 : std::min(size, file_size - offset);
}

Result<Void> fallocate(Request& request, fuse_ino_t id, int mode, off_t offset, off_t length,
                       fuse_file_info* info) {
  TRY(FdPtr fd, request.fd(info));
  TRY_VOID(request.drop_setid(id));
  const auto from = static_cast<std::uint64_t>(offset);
  auto size = static_cast<std::uint64_t>(length);
  switch (mode) {
    case 0:
    case FALLOC_FL_KEEP_SIZE: {
      Fallocate op{
          .fd = fd, .flags = static_cast<std::uint32_t>(mode), .offset = from, .size = size};
      TRY_VOID(request.send(op));
      break;
    }
    case FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE: {
      Discard op{.fd = fd, .offset = from, .size = size};
      TRY_VOID(request.send(op));
      break;
    }
    case FALLOC_FL_ZERO_RANGE | FALLOC_FL_KEEP_SIZE: {
      TRY(size, clip_to_file(request, fd, from, size));
      if (size == 0) break;
      [[fallthrough]];
    }
    case FALLOC_FL_ZERO_RANGE: {
      Zerofill op{.fd = fd, .offset = from, .size = size};
      TRY_VOID(request.send(op));
      break;
    }
    default:
      return fail(Errno::opnotsupp);
  }
  request.done();
  return Void{};
}

Result<Void> lseek(Request& request, fuse_ino_t id, off_t offset, int whence,
                   fuse_file_info* info) {
  if (whence != SEEK_DATA && whence != SEEK_HOLE) return fail(Errno::inval);
  if (offset < 0) return fail(Errno::nxio);  // as on local file systems
  TRY(FdPtr fd, request.fd_to_read(id, info));
  Seek op{.fd = std::move(fd),
          .offset = static_cast<std::uint64_t>(offset),
          .what = whence == SEEK_DATA ? SeekWhat::data : SeekWhat::hole};
  TRY(Seek::Reply reply, request.send(op));
  request.with([&](fuse_req_t raw) { fuse_reply_lseek(raw, static_cast<off_t>(reply.offset)); });
  return Void{};
}

Result<Void> copy_file_range(Request& request, fuse_ino_t, off_t off_in, fuse_file_info* info_in,
                             fuse_ino_t id_out, off_t off_out, fuse_file_info* info_out,
                             std::size_t size, int flags) {
  // The protocol's size has 32 bits, and a short copy is legal.
  constexpr std::size_t size_max = 1 << 30;
  TRY(FdPtr from, request.fd(info_in));
  TRY(FdPtr to, request.fd(info_out));
  TRY_VOID(request.drop_setid(id_out));
  CopyFileRange op{.from = std::move(from),
                   .to = std::move(to),
                   .off_in = static_cast<std::uint64_t>(off_in),
                   .off_out = static_cast<std::uint64_t>(off_out),
                   .size = static_cast<std::uint32_t>(std::min(size, size_max)),
                   .flag = static_cast<std::uint32_t>(flags)};
  auto reply = request.send(op);
  if (!reply) {
    // After EOPNOTSUPP the kernel copies the data itself, but still asks again for the next file.
    return fail(reply.error() == Errno::nosys ? Errno::opnotsupp : reply.error().code);
  }
  request.with([&](fuse_req_t raw) { fuse_reply_write(raw, reply->copied); });
  return Void{};
}

}  // namespace

void add_range_operations(fuse_lowlevel_ops& ops) {
  ops.fallocate = operation<&fallocate>;
  ops.lseek = operation<&lseek>;
  ops.copy_file_range = operation<&copy_file_range>;
}

}  // namespace ashlar::fuse
