// The successor reports its outcome with one message on a socket that it inherits.
#include "protocol/mount/successor.h"

#include <fmt/format.h>
#include <signal.h>
#include <spawn.h>
#include <sys/socket.h>
#include <sys/wait.h>

#include <vector>

#include "protocol/mount/message.h"

namespace ashlar::mount_control {
namespace {

/// The numbers of the inherited descriptors in the child.
constexpr int report_fd = 3, device_fd = 4;

/// Starts `words` with `report` and, unless it is negative, `device`.
Result<pid_t> spawn_successor(std::vector<std::string> words, int report, int device) {
  // Copies above the target numbers cannot be overwritten by the first dup2.
  const Descriptor high_report(::fcntl(report, F_DUPFD_CLOEXEC, device_fd + 1));
  const Descriptor high_device(device < 0 ? -1 : ::fcntl(device, F_DUPFD_CLOEXEC, device_fd + 1));
  if (!high_report || (device >= 0 && !high_device)) return fail(last_errno(), "mount");
  std::vector<char*> arguments;
  arguments.reserve(words.size() + 1);
  for (std::string& word : words) arguments.push_back(word.data());
  arguments.push_back(nullptr);
  posix_spawn_file_actions_t actions;
  ::posix_spawn_file_actions_init(&actions);
  ::posix_spawn_file_actions_adddup2(&actions, high_report.get(), report_fd);
  if (high_device) ::posix_spawn_file_actions_adddup2(&actions, high_device.get(), device_fd);
  ::posix_spawn_file_actions_addclosefrom_np(&actions, high_device ? device_fd + 1 : device_fd);
  posix_spawnattr_t attributes;
  ::posix_spawnattr_init(&attributes);
  sigset_t none;
  ::sigemptyset(&none);
  ::posix_spawnattr_setsigmask(&attributes, &none);
  ::posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK);
  pid_t child = 0;
  const int error =
      ::posix_spawnp(&child, arguments[0], &actions, &attributes, arguments.data(), environ);
  ::posix_spawnattr_destroy(&attributes);
  ::posix_spawn_file_actions_destroy(&actions);
  if (error == 0) return child;
  return fail(static_cast<Errno>(error), "mount", fmt::format("cannot run {}", words.front()));
}

Result<pid_t> start_successor(std::vector<std::string> words, int device) {
  int ends[2];
  if (::socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0)
    return fail(last_errno(), "mount");
  const Descriptor ours(ends[0]);
  Descriptor theirs(ends[1]);
  words.insert(words.begin() + 1, {"--no-daemon", fmt::format("--report-fd={}", report_fd)});
  TRY(const pid_t child, spawn_successor(std::move(words), theirs.get(), device));
  theirs = {};
  const Result<Message> report = receive_message(ours.get(), -1);
  if (report) return child;
  while (::waitpid(child, nullptr, 0) < 0 && errno == EINTR) continue;
  if (report.error() != Errno::connreset) return std::unexpected(report.error());
  return fail(Errno::io, "mount", "the new client ended before it served the mount; see its log");
}

}  // namespace

Result<pid_t> start_client(std::vector<std::string> command_line) {
  return start_successor(std::move(command_line), -1);
}

Result<pid_t> start_restart(const std::string& program, std::string_view mount_id) {
  return start_successor({program, "--restart", std::string(mount_id)}, -1);
}

Result<pid_t> start_resumption(const std::string& program, std::string_view mount_id, int device) {
  if (device < 0)
    return fail(Errno::badf, "mount", "a descriptor of /dev/fuse is needed to resume");
  return start_successor(
      {program, "--resume", std::string(mount_id), fmt::format("--device-fd={}", device_fd)},
      device);
}

}  // namespace ashlar::mount_control
