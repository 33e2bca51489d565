// The helper's standard error goes to a file in memory, because its client outlives it.
#include "csi/node/mount_helper.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sys/mman.h>
#include <sys/wait.h>

#include <cerrno>
#include <filesystem>
#include <vector>

#include "core/storage/files.h"
#include "csi/volume.h"
#include "protocol/mount/spawn.h"

namespace ashlar::csi {
namespace {

/// errors  `code` with the helper's message, if it fails
Outcome<Void> run_mount_helper(std::vector<std::string> words, Code code) {
  words.insert(words.begin(), sibling_program("mount.glusterfs"));
  const Descriptor messages(::memfd_create("messages", MFD_CLOEXEC));
  if (!messages) return cannot("run", words.front());
  const Result<pid_t> child =
      mount_control::spawn_with_descriptors(std::move(words), STDERR_FILENO, {messages.get()});
  if (!child) return refuse(Code::internal, describe(child.error()));
  int status = -1;
  while (::waitpid(*child, &status, 0) < 0 && errno == EINTR) continue;
  if (status == 0) return Void{};
  std::string text = read_file(fmt::format("/proc/self/fd/{}", messages.get())).value_or("");
  text.erase(text.find_last_not_of('\n') + 1);
  return refuse(code, "mount.glusterfs: " + text);
}

}  // namespace

std::string sibling_program(const std::string& name) {
  std::error_code unreadable;  // the name is then relative, and running it fails with a message
  return std::filesystem::read_symlink("/proc/self/exe", unreadable).replace_filename(name);
}

Outcome<Void> check_client_options(const std::string& options) {
  if (options.empty()) return Void{};
  // With -f the helper mounts nothing, but it wants a source and an existing directory.
  return run_mount_helper({"-f", "server:/volume", "/proc", "-o", options}, Code::invalid_argument);
}

Outcome<Void> mount_volume(const VolumeMount& mount, const std::string& mount_point) {
  // The helper has one exit status for all failures, so libgfapi finds out about the volume first.
  TRY_VOID(Volume::open(mount.servers, mount.volume));
  std::vector<std::string> servers;
  servers.reserve(mount.servers.size());
  for (const std::string& server : mount.servers)
    servers.push_back(server.contains(':') ? fmt::format("[{}]", server) : server);
  // A client replaces its standard streams when it starts, so it must open the log by name. That is
  // impossible for a socket, and the client then uses its usual file.
  const bool can_share_log = static_cast<bool>(
      Descriptor(::open("/dev/stdout", O_WRONLY | O_APPEND | O_NONBLOCK | O_CLOEXEC)));
  return run_mount_helper(
      {fmt::format("{}:/{}", fmt::join(servers, ","), mount.volume), mount_point, "-o",
       mount.options + (can_share_log ? ",log-file=/dev/stdout" : "")},
      mount.options.empty() || mount.options == "ro" ? Code::unavailable : Code::invalid_argument);
}

}  // namespace ashlar::csi
