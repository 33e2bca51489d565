// Finds a mount's id in /proc/self/mountinfo, because stat(2) would wait for the mount's client.
#include "protocol/mount/state_directory.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <climits>

#include "core/storage/files.h"
#include "core/text/text_parts.h"
#include "protocol/mount/mount_table.h"

namespace ashlar::mount_control {
namespace {

bool is_number(std::string_view text) {
  return !text.empty() && std::ranges::all_of(text, [](char c) { return c >= '0' && c <= '9'; });
}

/// Returns the rest of the first line that begins with `prefix`, or nothing if there is none.
std::string_view line_after(std::string_view text, std::string_view prefix) {
  for (const std::string_view line : split_at(text, '\n'))
    if (line.starts_with(prefix)) return line.substr(prefix.size());
  return {};
}

}  // namespace

bool is_mount_id(std::string_view text) {
  const std::size_t colon = text.find(':');
  return colon != std::string_view::npos && is_number(text.substr(0, colon)) &&
         is_number(text.substr(colon + 1));
}

Result<std::string> find_mount(const std::string& mount_point) {
  const Descriptor place(::open(mount_point.c_str(), O_PATH | O_CLOEXEC));
  if (!place) {
    const Errno code = last_errno();
    return fail(code, "mount", fmt::format("cannot open {}", mount_point));
  }
  std::string path(PATH_MAX, '\0');
  const ssize_t length =
      ::readlink(fmt::format("/proc/self/fd/{}", place.get()).c_str(), path.data(), path.size());
  if (length < 0) return fail(last_errno(), "mount", "cannot read /proc/self/fd");
  path.resize(static_cast<std::size_t>(length));
  TRY(const std::string about, read_file(fmt::format("/proc/self/fdinfo/{}", place.get())));
  TRY(const std::string mounts, read_file("/proc/self/mountinfo"));
  const std::vector<VolumeMount> volumes = volume_mounts(mounts);
  const auto found =
      std::ranges::find(volumes, line_after(about, "mnt_id:\t"), &VolumeMount::number);
  if (found == volumes.end() || found->point != path)
    return fail(Errno::inval, "mount",
                fmt::format("{} is not the mount point of a volume; findmnt -t fuse.glusterfs "
                            "lists them",
                            mount_point));
  return found->device;
}

std::string state_directory(std::string_view mount_id) {
  return fmt::format("{}/{}", mounts_directory, mount_id);
}

Result<pid_t> client_pid(std::string_view mount_id) {
  const std::string path = fmt::format("{}/{}", state_directory(mount_id), pid_file);
  TRY(const std::string text, read_file(path));
  pid_t pid = 0;
  std::from_chars(text.data(), text.data() + text.size(), pid);
  if (pid <= 0) return fail(Errno::inval, "mount", fmt::format("{} contains no process id", path));
  return pid;
}

}  // namespace ashlar::mount_control
