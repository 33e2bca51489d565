// umount.fuse.glusterfs: the helper with which umount(8) waits for a mount's client.
//
// The kernel tells a FUSE server of an unmount only when it is over. A shutdown would then stop the
// client or the network before the last changes are on the disks of the bricks.
#include <fmt/format.h>
#include <sys/wait.h>

#include <algorithm>
#include <cstdio>
#include <string>
#include <vector>

#include "client/places.h"
#include "protocol/mount/message.h"
#include "protocol/mount/spawn.h"
#include "protocol/mount/state_directory.h"

namespace ashlar::mount_control {
namespace {

constexpr int exit_usage = 1, exit_failure = 32;  // as for umount(8)

/// Returns no descriptor if no client serves the mount, or if the caller may not talk to it.
Descriptor connect_to(const std::string& mount_point) {
  const Result<std::string> id = find_mount(mount_point);
  if (!id) return {};
  Result<Descriptor> socket = connect_to_client(*id);
  return socket ? *std::move(socket) : Descriptor();
}

/// Returns false if the client has not finished in time, or if changes may be lost.
bool drain(const Descriptor& client) {
  constexpr int timeout_ms = 180'000;  // longer than the client waits for a brick and a checkpoint
  // The other errors mean that the client has ended.
  if (!client || !send_message(client.get(), verbs::drain)) return true;
  const Result<Message> answer = receive_message(client.get(), timeout_ms);
  return answer || (answer.error() != Errno::again && answer.error() != Errno::io);
}

Result<int> run_umount(std::vector<std::string> words) {
  words.insert(words.begin(), {"umount", "--internal-only"});
  TRY(const pid_t child, spawn_with_descriptors(std::move(words), 3, {}));
  int status = 0;
  if (::waitpid(child, &status, 0) < 0) return fail(last_errno(), "umount");
  return WIFEXITED(status) ? WEXITSTATUS(status) : exit_failure;
}

int run(const std::vector<std::string>& words) {
  if (words.size() == 1 && words.front() == "--version")
    return std::puts(places::version_text) < 0 ? exit_failure : 0;
  if (words.empty() || words.front().starts_with('-')) {
    std::fputs("Usage: umount.fuse.glusterfs MOUNT-POINT [-flnrv]\n", stderr);
    return exit_usage;
  }
  // These two options are the way to get rid of a mount that hangs.
  const bool waits = std::ranges::none_of(
      words, [](const std::string& word) { return word == "-l" || word == "-f"; });
  const Descriptor client = waits ? connect_to(words.front()) : Descriptor();
  // The first answer also proves that the client has accepted the connection.
  const bool is_synced = drain(client);
  const Result<int> status = run_umount(words);
  if (!status) {
    fmt::print(stderr, "umount.fuse.glusterfs: cannot run umount: {}\n", describe(status.error()));
    return exit_failure;
  }
  if (is_synced && (*status != 0 || drain(client))) return *status;
  fmt::print(stderr,
             "umount.fuse.glusterfs: {} is {}, but recent changes may not be on the disks of the "
             "bricks; the client's log names the files\n",
             words.front(), *status == 0 ? "unmounted" : "still mounted");
  return exit_failure;
}

}  // namespace
}  // namespace ashlar::mount_control

// NOLINTNEXTLINE(bugprone-exception-escape): only a lack of memory or a failing stderr can throw
int main(int argc, char** argv) { return ashlar::mount_control::run({argv + 1, argv + argc}); }
