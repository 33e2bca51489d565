// The successor reports its outcome with one message on a socket that it inherits.
#include "protocol/mount/successor.h"

#include <fmt/format.h>
#include <sys/socket.h>
#include <sys/wait.h>

#include <vector>

#include "protocol/mount/message.h"
#include "protocol/mount/spawn.h"

namespace ashlar::mount_control {
namespace {

/// The numbers of the inherited descriptors in the child.
constexpr int report_fd = 3, device_fd = report_fd + 1;

Result<pid_t> start_successor(std::vector<std::string> words, int device) {
  int ends[2];
  if (::socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0)
    return fail(last_errno(), "mount");
  const Descriptor ours(ends[0]);
  Descriptor theirs(ends[1]);
  words.insert(words.begin() + 1, {"--no-daemon", fmt::format("--report-fd={}", report_fd)});
  std::vector<int> inherited = {theirs.get()};
  if (device >= 0) inherited.push_back(device);
  TRY(const pid_t child, spawn_with_descriptors(std::move(words), report_fd, inherited));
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
