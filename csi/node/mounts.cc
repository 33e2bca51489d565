// Reads /proc/self/mountinfo, and mounts with the system calls of Linux 5.12.
#include "csi/node/mounts.h"

#include <fmt/format.h>
#include <linux/openat2.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>

#include <cerrno>
#include <thread>

#include "protocol/mount/mount_table.h"
#include "protocol/mount/system_calls.h"

namespace ashlar::csi {

Outcome<std::optional<std::string>> mounted_volume(const std::string& path) {
  const Result<std::string> table = read_file("/proc/self/mountinfo");
  if (!table) return refuse(Code::internal, describe(table.error()));
  std::optional<std::string> topmost;
  for (const mount_control::VolumeMount& mount : mount_control::volume_mounts(*table))
    if (mount.point == path) topmost = mount.device;
  return topmost;
}

Outcome<Void> detach_volumes(const std::string& path) {
  for (;;) {
    TRY(const std::optional<std::string> mounted, mounted_volume(path));
    if (!mounted) return Void{};
    if (::umount2(path.c_str(), MNT_DETACH | UMOUNT_NOFOLLOW) != 0) return cannot("unmount", path);
  }
}

Outcome<Descriptor> open_in_volume(const std::string& mount_point, const std::string& mount_id,
                                   const std::string& path) {
  const Descriptor root(::open(mount_point.c_str(), O_PATH | O_NOFOLLOW | O_CLOEXEC));
  struct statx status{};
  // If the volume is gone, this is the empty directory on the node's own disk.
  if (!root || ::statx(root.get(), "", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, 0, &status) != 0 ||
      fmt::format("{}:{}", status.stx_dev_major, status.stx_dev_minor) != mount_id)
    return refuse(Code::unavailable, "the volume is no longer mounted on " + mount_point);
  open_how how{};
  how.flags = O_RDONLY | O_DIRECTORY | O_CLOEXEC;
  how.resolve = RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS | RESOLVE_NO_XDEV;
  const std::string relative = "." + path;
  Descriptor directory(
      static_cast<int>(::syscall(SYS_openat2, root.get(), relative.c_str(), &how, sizeof how)));
  if (directory) return directory;
  if (errno == ELOOP)
    return refuse(Code::not_found, path + " contains a symbolic link; name the directory itself");
  return cannot("open the volume's directory", path);
}

Outcome<Void> bind_directory(int directory, const std::string& target, std::uint64_t attributes) {
  const Descriptor tree(
      mount_calls::open_tree(directory, "", OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC | AT_EMPTY_PATH));
  mount_attr wanted{};
  wanted.attr_set = attributes;
  wanted.attr_clr = MOUNT_ATTR_NODEV | MOUNT_ATTR_NOSUID | MOUNT_ATTR__ATIME;
  // What a pod mounts in its claim must not appear in the mount of the whole volume.
  wanted.propagation = MS_PRIVATE;
  if (tree && mount_calls::mount_setattr(tree.get(), "", AT_EMPTY_PATH, wanted) == 0 &&
      mount_calls::move_mount(tree.get(), target.c_str()) == 0)
    return Void{};
  if (errno == ENOSYS)
    return refuse(Code::failed_precondition, "the driver needs Linux 5.12 or later on its nodes");
  return cannot("mount the claim on", target);
}

std::shared_future<StatfsResult> start_statfs(const std::string& path) {
  std::promise<StatfsResult> promise;
  std::shared_future<StatfsResult> future = promise.get_future();
  std::thread([path, promise = std::move(promise)]() mutable {
    StatfsResult result;
    if (::statvfs(path.c_str(), &result.values) != 0) result.error = errno;
    promise.set_value(result);
  }).detach();
  return future;
}

}  // namespace ashlar::csi
