// Reads the kernel's settings from /proc.
#include "xlators/mount/fuse/host_settings.h"

#include <unistd.h>

#include <fstream>
#include <string>

namespace ashlar::fuse {
namespace {

/// A kernel without the setting behaves as if it were 0.
bool is_set(const std::string& path) {
  long value = 0;
  std::ifstream(path) >> value;
  return value != 0;
}

}  // namespace

Result<Void> check_host_settings(const MountOptions& options, const Log& log) {
  const bool has_nfs_server = ::access("/proc/fs/nfsd/threads", F_OK) == 0;
  if (options.nfs_export && has_nfs_server && is_set("/proc/sys/fs/leases-enable"))
    return fail(
        Errno::inval, "fuse",
        "the kernel's NFS server would give its clients delegations that no other mount "
        "can recall; run \"sysctl fs.leases-enable=0\", also at each boot, and mount again");
  for (const std::string name : {"default_request_timeout", "max_request_timeout"})
    if (is_set("/proc/sys/fs/fuse/" + name))
      log.warning(
          "fs.fuse.{} is set, so the kernel aborts this mount if any call waits that long, even "
          "for a lock; set it to 0, and mount again",
          name);
  return Void{};
}

}  // namespace ashlar::fuse
