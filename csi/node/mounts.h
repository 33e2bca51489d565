// The kernel's mount table, and bind mounts. stat(2) fails on a dead mount and blocks on a
// suspended one, so only the functions that say so send a request to a volume's client.
#pragma once

#include <sys/statvfs.h>

#include <cstdint>
#include <future>
#include <optional>
#include <string>

#include "core/storage/files.h"
#include "csi/status.h"

namespace ashlar::csi {

/// Returns the id, "MAJOR:MINOR", of the volume that is mounted on a canonical path, if there is
/// one. A bind mount has the id of its source.
Outcome<std::optional<std::string>> mounted_volume(const std::string& path);

/// Detaches every volume that is mounted on the path, even if it is in use.
Outcome<Void> detach_volumes(const std::string& path);

/// Opens a directory of the volume with that id, without following a symbolic link. It waits for
/// the client.
/// path    absolute within the volume
/// errors  not_found · unavailable: the volume is no longer mounted
Outcome<Descriptor> open_in_volume(const std::string& mount_point, const std::string& mount_id,
                                   const std::string& path);

/// Mounts a directory on `target`. The mount has its MOUNT_ATTR_ flags before it appears, because a
/// later change would not propagate out of this process's container.
Outcome<Void> bind_directory(int directory, const std::string& target, std::uint64_t attributes);

struct StatfsResult {
  int error = 0;
  struct statvfs values{};
};
/// Calls statfs(2) on a new thread, which waits for the client.
std::shared_future<StatfsResult> start_statfs(const std::string& path);

}  // namespace ashlar::csi
