// The mounts of volumes in /proc/self/mountinfo. Unlike stat(2), reading it does not wait for a
// mount's client.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace ashlar::mount_control {

struct VolumeMount {
  std::string number;  ///< As mnt_id in /proc/self/fdinfo.
  std::string device;  ///< MAJOR:MINOR
  std::string point;
};

/// Returns the mounts of the type fuse.glusterfs in the text of a mountinfo file, in its order.
std::vector<VolumeMount> volume_mounts(std::string_view mountinfo);

}  // namespace ashlar::mount_control
