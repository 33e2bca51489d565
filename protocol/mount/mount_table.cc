// source  proc_pid_mountinfo(5)
#include "protocol/mount/mount_table.h"

#include "core/text/text_parts.h"

namespace ashlar::mount_control {
namespace {

/// The kernel writes blanks, line feeds and backslashes as a backslash and three octal digits.
std::string unescaped_path(std::string_view text) {
  std::string path;
  for (std::size_t i = 0; i < text.size(); ++i) {
    unsigned char byte = 0;
    const bool is_escape = text[i] == '\\' && parse_whole(text.substr(i + 1, 3), byte, 8);
    path += is_escape ? static_cast<char>(byte) : text[i];
    if (is_escape) i += 3;
  }
  return path;
}

}  // namespace

std::vector<VolumeMount> volume_mounts(std::string_view mountinfo) {
  std::vector<VolumeMount> mounts;
  for (const std::string_view line : split_at(mountinfo, '\n')) {
    if (!line.contains(" - fuse.glusterfs ")) continue;
    // After the mount's number come its parent, device, root and mount point.
    const std::vector<std::string> fields = split_at<std::string>(line, ' ');
    if (fields.size() > 4) mounts.push_back({fields[0], fields[2], unescaped_path(fields[4])});
  }
  return mounts;
}

}  // namespace ashlar::mount_control
