// Creates, locks and removes the state directory of a mount.
#include "glusterfsd/restart/state_files.h"

#include <fmt/format.h>
#include <poll.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>

#include "protocol/mount/state_directory.h"

namespace ashlar {

/// The owner may be about to exit, or to remove the directory, so this tries for two seconds.
Result<StateFiles> StateFiles::open_locked(const std::string& mount_id, bool creates) {
  constexpr int attempts = 200, interval_ms = 10;
  const std::string path = mount_control::state_directory(mount_id);
  for (int attempt = 0; attempt < attempts; ++attempt) {
    const bool is_missing = creates && ::mkdir(path.c_str(), 0700) != 0 && errno != EEXIST;
    Descriptor directory(is_missing ? -1 : ::open(path.c_str(), O_DIRECTORY | O_CLOEXEC));
    if (!directory) {
      const Errno code = last_errno();
      if (creates && !is_missing && code == Errno::noent) continue;
      return fail(code, "glusterfs", fmt::format("cannot open the directory {}", path));
    }
    struct stat found{};
    if (::flock(directory.get(), LOCK_EX | LOCK_NB) == 0 && ::fstat(directory.get(), &found) == 0 &&
        found.st_nlink > 0)
      return StateFiles(mount_id, std::move(directory), {});
    ::poll(nullptr, 0, interval_ms);
  }
  return fail(Errno::busy, "glusterfs",
              fmt::format("another process serves the mount {} or is taking it over", mount_id));
}

Result<StateFiles> StateFiles::create(const std::string& mount_id) {
  const std::string mounts = mount_control::mounts_directory;
  // The creation of the mount's own directory reports a failure.
  ::mkdir(mounts.substr(0, mounts.rfind('/')).c_str(), 0755);
  ::mkdir(mounts.c_str(), 0755);
  TRY(StateFiles files, open_locked(mount_id, true));
  files.remove_files();
  return files;
}

Result<StateFiles> StateFiles::lock(const std::string& mount_id) {
  return open_locked(mount_id, false);
}

Result<Void> StateFiles::announce() {
  const std::string path = mount_control::state_directory(mount_id_);
  const Errno code = replace_file(mount_control::pid_file, fmt::format("{}\n", ::getpid()),
                                  SyncPolicy::none, directory());
  if (code != Errno::ok) return fail(code, "glusterfs", fmt::format("cannot write to {}", path));
  if (listener_) return Void{};
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  fmt::format("{}/{}", path, mount_control::socket_file)
      .copy(address.sun_path, sizeof address.sun_path - 1);
  ::unlinkat(directory(), mount_control::socket_file, 0);  // that of a client that has ended
  Descriptor socket(::socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  if (!socket || ::bind(socket.get(), reinterpret_cast<sockaddr*>(&address), sizeof address) != 0 ||
      ::listen(socket.get(), SOMAXCONN) != 0) {
    const Errno refusal = last_errno();
    return fail(refusal, "glusterfs", fmt::format("cannot create a socket in {}", path));
  }
  listener_ = std::move(socket);
  return Void{};
}

// What cannot be removed is harmless, because the next mount with this id replaces it.
void StateFiles::remove_files() const {
  for (const std::string& name :
       list_directory(".", directory()).value_or(std::vector<std::string>()))
    ::unlinkat(directory(), name.c_str(), 0);
}

void StateFiles::remove() const {
  remove_files();
  ::rmdir(mount_control::state_directory(mount_id_).c_str());
}

}  // namespace ashlar
