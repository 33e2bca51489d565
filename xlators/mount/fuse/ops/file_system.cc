#include "xlators/mount/fuse/ops/file_system.h"

#include <fmt/format.h>
#include <linux/fuse.h>

#include <cstring>

#include "core/storage/files.h"
#include "xlators/mount/front/posix_forms.h"
#include "xlators/mount/front/volume_sync.h"
#include "xlators/mount/fuse/request.h"

namespace ashlar::fuse {
namespace {

constexpr std::uint32_t syncfs_opcode = 50;

fuse_in_header header_of(const IoBuf& request) {
  fuse_in_header header{};
  std::memcpy(&header, request.data(), std::min(sizeof header, request.size()));
  return header;
}

/// Suspends.
Result<Void> sync_volume_of(Request& request) {
  return front::sync_volume(request.graph(), request.bridge().sync_errors_, request.bridge().log_);
}

/// A plain umount(8) runs no helper, and causes no request other than a STATFS of the root. Other
/// programs ask too often for a checkpoint each time.
bool precedes_unmount(const Request& request, fuse_ino_t id) {
  return id == NodeTable::root_id &&
         read_file(fmt::format("/proc/{}/comm", request.thread())) == "umount\n";
}

Result<Void> statfs(Request& request, fuse_ino_t id) {
  if (is_syncfs(request.received())) {
    request.fail(sync_volume_of(request) ? Errno::ok : Errno::io);
    return Void{};
  }
  // After an error, umount(8) looks for the helper.
  if (precedes_unmount(request, id) && !sync_volume_of(request)) {
    request.bridge().has_failed_before_unmount_ = true;
    return fail(Errno::io);
  }
  TRY(InodePtr inode, request.inode(id == 0 ? NodeTable::root_id : id));
  Statfs op{.loc = Loc::of(std::move(inode))};
  TRY(Statfs::Reply reply, request.send(op));
  const struct statvfs out = front::to_statvfs(reply.statfs);
  request.with([&](fuse_req_t raw) { fuse_reply_statfs(raw, &out); });
  return Void{};
}

}  // namespace

void add_file_system_operations(fuse_lowlevel_ops& ops) { ops.statfs = operation<&statfs>; }

bool is_syncfs(const IoBuf& request) { return header_of(request).opcode == syncfs_opcode; }

IoBuf syncfs_as_statfs(const IoBuf& request) {
  fuse_in_header header = header_of(request);
  header.opcode = FUSE_STATFS;
  header.len = sizeof header;
  return IoBuf::copy_of(std::string_view(reinterpret_cast<const char*>(&header), sizeof header));
}

}  // namespace ashlar::fuse
