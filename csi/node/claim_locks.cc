// Takes and releases the lock on node.lock in the directory of a claim.
#include "csi/node/claim_locks.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <thread>

#include "csi/names.h"
#include "csi/node/mounts.h"

namespace ashlar::csi {

ClaimLocks::ClaimLocks(StateDirectory state) : state_(std::move(state)) {
  std::thread([this] {
    for (std::string last_problem;;) {
      const Outcome<Void> held = hold_all();
      if (held) return;
      if (std::exchange(last_problem, held.error().message) != held.error().message)
        log_.warning("{}", last_problem);
      std::this_thread::sleep_for(std::chrono::seconds(1));
    }
  }).detach();
}

Outcome<Void> ClaimLocks::hold_all() {
  TRY(const std::vector<Target> targets, state_.targets());
  Outcome<Void> outcome;
  for (const Target& target : targets)
    if (Outcome<Void> held = hold(target); !held) outcome = std::move(held);
  TRY_VOID(release_unused());  // a target may have been removed meanwhile
  return outcome;
}

Outcome<Void> ClaimLocks::hold(const Target& target) {
  TRY(const Identifier id, Identifier::parse(target.claim));
  if (!target.is_only_writer || !id.entry_name(Kind::claim)) return Void{};
  std::unique_lock lock(mutex_);
  std::mutex& turn = turns_[target.claim];
  lock.unlock();
  const std::lock_guard own_turn(turn);
  if (const std::lock_guard again(mutex_); held_.contains(target.claim)) return Void{};

  const std::string mount_point = state_.mount_point(target.mount_key);
  TRY(const std::optional<std::string> mount_id, mounted_volume(mount_point));
  if (!mount_id) return refuse(Code::unavailable, target.claim + " is not mounted");
  const std::string path = id.path.substr(0, id.path.rfind('/'));
  TRY(const Descriptor directory, open_in_volume(mount_point, *mount_id, path));
  if (::faccessat(directory.get(), "record", F_OK, AT_SYMLINK_NOFOLLOW) != 0)
    return errno == ENOENT ? Outcome<Void>() : cannot("examine", path + "/record");
  Descriptor file(
      ::openat(directory.get(), "node.lock", O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600));
  if (!file) return cannot("create", path + "/node.lock");
  if (::flock(file.get(), LOCK_EX | LOCK_NB) != 0) {
    if (errno != EWOULDBLOCK) return cannot("lock", path + "/node.lock");
    return refuse(Code::failed_precondition,
                  fmt::format("{} is in use on another node, and its access mode permits only one; "
                              "stop the pod there, or use ReadWriteMany",
                              target.claim));
  }
  lock.lock();
  held_.emplace(target.claim, std::move(file));
  return Void{};
}

Outcome<Void> ClaimLocks::release_unused() {
  const std::lock_guard lock(mutex_);
  TRY(const std::vector<Target> targets, state_.targets());
  std::erase_if(held_, [&](auto& held) {
    if (std::ranges::contains(targets, held.first, &Target::claim)) return false;
    // close(2) waits for the mount's client.
    std::thread([file = std::move(held.second)] {}).detach();
    return true;
  });
  return Void{};
}

}  // namespace ashlar::csi
