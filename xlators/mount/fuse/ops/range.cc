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

Result<std::uint64_t> seek_on_bricks(Request& request, const FdPtr& fd, std::uint64_t offset,
                                     SeekWhat what) {
  Seek op{.fd = fd, .offset = offset, .what = what};
  TRY(const Seek::Reply reply, request.send(op));
  return reply.offset;
}

/// The kernel does not write its dirty pages before a seek, so a hole on the bricks may have data.
/// cost  1 round trip; 2 if `offset` is in a hole
Result<std::uint64_t> find_data(Request& request, fuse_ino_t id, const FdPtr& fd,
                                std::uint64_t offset) {
  Result<std::uint64_t> found = seek_on_bricks(request, fd, offset, SeekWhat::data);
  if (found ? *found == offset : found.error() != Errno::nxio) return found;
  request.bridge().mapped_writes_.write_back(id, offset, found ? *found - offset : 0);
  return seek_on_bricks(request, fd, offset, SeekWhat::data);
}

/// As find_data(). cost  3 round trips for each hole on the bricks, up to the first real one
Result<std::uint64_t> find_hole(Request& request, fuse_ino_t id, const FdPtr& fd,
                                std::uint64_t offset) {
  Result<std::uint64_t> hole = seek_on_bricks(request, fd, offset, SeekWhat::hole);
  while (hole || hole.error() == Errno::nxio) {
    offset = hole.value_or(offset);
    Result<std::uint64_t> data = find_data(request, id, fd, offset);
    if (!data && data.error() != Errno::nxio) return data;
    if (data != offset) break;
    hole = seek_on_bricks(request, fd, offset, SeekWhat::hole);
    if (hole.value_or(offset) == offset) break;
  }
  return hole;
}

Result<Void> lseek(Request& request, fuse_ino_t id, off_t offset, int whence,
                   fuse_file_info* info) {
  if (whence != SEEK_DATA && whence != SEEK_HOLE) return fail(Errno::inval);
  if (offset < 0) return fail(Errno::nxio);  // as on local file systems
  TRY(const FdPtr fd, request.fd_to_read(id, info));
  const auto start = static_cast<std::uint64_t>(offset);
  const Node* node = request.bridge().nodes_.find(id);
  const auto find = whence == SEEK_DATA ? &find_data : &find_hole;
  TRY(const std::uint64_t found,
      node&& request.bridge().mapped_writes_.may_have_dirty_pages(*node)
          ? find(request, id, fd, start)
          : seek_on_bricks(request, fd, start,
                           whence == SEEK_DATA ? SeekWhat::data : SeekWhat::hole));
  request.with([&](fuse_req_t raw) { fuse_reply_lseek(raw, static_cast<off_t>(found)); });
  return Void{};
}

Result<Void> copy_file_range(Request& request, fuse_ino_t, off_t off_in, fuse_file_info* info_in,
                             fuse_ino_t id_out, off_t off_out, fuse_file_info* info_out,
                             std::size_t size, int flags) {
  // The protocol's size has 32 bits, and a short copy is legal.
  constexpr std::size_t size_max = 1 << 30;
  TRY(FdPtr from, request.fd(info_in));
  TRY(FdPtr to, request.fd(info_out));
  // The program has cleared the flag since the open. The kernel then copies with writes.
  if (to->flags() & O_APPEND) return fail(Errno::opnotsupp);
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
