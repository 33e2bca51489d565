// The helper's standard error goes to a file in memory, because its client outlives it.
#include "csi/node/mount_helper.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/wait.h>

#include <cerrno>
#include <csignal>
#include <cstring>
#include <filesystem>
#include <vector>

#include "core/files.h"
#include "csi/volume.h"

namespace ashlar::csi {
namespace {

/// errors  `code` with the helper's message, if it fails
Outcome<Void> run_mount_helper(std::vector<std::string> words, Code code) {
  words.insert(words.begin(), sibling_program("mount.glusterfs"));
  std::vector<char*> arguments;
  arguments.reserve(words.size() + 1);
  for (std::string& word : words) arguments.push_back(word.data());
  arguments.push_back(nullptr);
  const Descriptor messages(::memfd_create("messages", MFD_CLOEXEC));
  if (!messages) return cannot("run", words.front());
  posix_spawn_file_actions_t actions;
  ::posix_spawn_file_actions_init(&actions);
  ::posix_spawn_file_actions_adddup2(&actions, messages.get(), STDERR_FILENO);
  ::posix_spawn_file_actions_addclosefrom_np(&actions, STDERR_FILENO + 1);
  posix_spawnattr_t attributes;
  ::posix_spawnattr_init(&attributes);
  sigset_t none;
  ::sigemptyset(&none);
  ::posix_spawnattr_setsigmask(&attributes, &none);
  ::posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK);
  pid_t child = 0;
  const int error =
      ::posix_spawn(&child, arguments[0], &actions, &attributes, arguments.data(), environ);
  ::posix_spawnattr_destroy(&attributes);
  ::posix_spawn_file_actions_destroy(&actions);
  if (error != 0)
    return refuse(Code::internal, fmt::format("cannot run {}: {}", words[0], std::strerror(error)));
  int status = -1;
  while (::waitpid(child, &status, 0) < 0 && errno == EINTR) continue;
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
      mount.options.empty() ? Code::unavailable : Code::invalid_argument);
}

}  // namespace ashlar::csi
