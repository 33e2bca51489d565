// The constants that Debian 12's linux/fuse.h lacks are from that header in Linux 6.9.
#include "xlators/mount/fuse/restart/device.h"

#include <linux/fuse.h>
#include <sys/ioctl.h>

#include <algorithm>
#include <cstring>

#include "xlators/mount/fuse/handshake.h"

namespace ashlar::fuse {
namespace {

constexpr std::int32_t notify_resend = 7;
constexpr std::uint64_t unique_resent = std::uint64_t{1} << 63;

/// The same requests as protocol/client does not resend without a check
/// (docs/internals/reconnect.md).
bool is_repeatable(std::string_view request) {
  constexpr std::size_t body = sizeof(fuse_in_header);
  switch (structure_at<fuse_in_header>(request, 0).opcode) {
    case FUSE_CREATE:
    case FUSE_MKNOD:
    case FUSE_MKDIR:
    case FUSE_SYMLINK:
    case FUSE_LINK:
    case FUSE_UNLINK:
    case FUSE_RMDIR:
    case FUSE_RENAME:
    case FUSE_RENAME2:
    case FUSE_REMOVEXATTR:
      return false;
    case FUSE_WRITE: {
      const auto write = structure_at<fuse_write_in>(request, body);
      return (write.flags & O_APPEND) == 0 || (write.write_flags & FUSE_WRITE_CACHE) != 0;
    }
    case FUSE_SETXATTR:
      return structure_at<fuse_setxattr_in>(request, body).flags == 0;
    case FUSE_COPY_FILE_RANGE:
      return structure_at<fuse_copy_file_range_in>(request, body).nodeid_out !=
             structure_at<fuse_in_header>(request, 0).nodeid;
    default:
      return true;
  }
}

Errno write_header(int device, std::int32_t error, std::uint64_t unique) {
  const fuse_out_header header{.len = sizeof header, .error = error, .unique = unique};
  return ::write(device, &header, sizeof header) < 0 ? last_errno() : Errno::ok;
}

}  // namespace

Result<Descriptor> clone_device(int device) {
  Descriptor clone(::open("/dev/fuse", O_RDWR | O_CLOEXEC));
  auto original = static_cast<std::uint32_t>(device);
  if (clone && ::ioctl(clone.get(), FUSE_DEV_IOC_CLONE, &original) == 0) return clone;
  const Errno code = last_errno();
  return fail(code, "fuse", "cannot open the mount's connection to the kernel a second time");
}

bool can_resend(const FuseHandshake& handshake) {
  return (flags_of_init_request(handshake.request) & init_flags::has_resend) != 0;
}

Result<Void> request_resend(int device) {
  const Errno code = write_header(device, notify_resend, 0);
  if (code == Errno::ok) return Void{};
  return fail(code, "fuse", "the kernel does not resend the requests of the previous client");
}

bool refuse_if_repeated(int device, std::span<const std::byte> request) {
  const std::string_view bytes(reinterpret_cast<const char*>(request.data()), request.size());
  const std::uint64_t unique = structure_at<fuse_in_header>(bytes, 0).unique;
  if ((unique & unique_resent) == 0 || is_repeatable(bytes)) return false;
  write_header(device, -ENOTCONN, unique);  // this fails only if nobody waits for the reply
  return true;
}

Result<std::string> init_request_to_replay(const FuseHandshake& first) {
  // The kernel announces these, and the reply does not confirm them.
  constexpr std::uint64_t announced =
      FUSE_NO_OPEN_SUPPORT | FUSE_NO_OPENDIR_SUPPORT | init_flags::extended;
  constexpr std::size_t body = sizeof(fuse_in_header);
  if (first.request.size() <= body || first.reply.size() < sizeof(fuse_init_out) ||
      structure_at<fuse_in_header>(first.request, 0).opcode != FUSE_INIT)
    return fail(Errno::proto, "fuse", "the saved handshake with the kernel is damaged");
  std::string request = first.request;
  set_flags_of_init_request(
      request, flags_of_init_request(request) & (flags_of_init_reply(first.reply) | announced));
  return request;
}

Result<Void> check_same_features(const FuseHandshake& first, const FuseHandshake& own) {
  const auto chosen = structure_at<fuse_init_out>(first.reply, 0);
  const auto offered = structure_at<fuse_init_out>(own.reply, 0);
  const std::uint64_t missing =
      flags_of_init_reply(first.reply) & ~flags_of_init_reply(own.reply) & ~init_flags::extended;
  if (missing == 0 && chosen.max_write <= offered.max_write) return Void{};
  return fail(Errno::proto, "fuse",
              "this release lacks a feature that the mount has agreed on with the kernel; unmount "
              "the volume and mount it again");
}

bool is_read_or_write(std::string_view request) {
  const std::uint32_t opcode = structure_at<fuse_in_header>(request, 0).opcode;
  return opcode == FUSE_READ || opcode == FUSE_WRITE;
}

}  // namespace ashlar::fuse
