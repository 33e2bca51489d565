// The kernel's mount table is the only record of a mount, so a mounter can start in any state.
#include "csi/node/supervised_mount.h"

#include <fmt/format.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include <algorithm>
#include <cerrno>

#include "csi/node/mount_helper.h"
#include "protocol/mount/state_directory.h"
#include "protocol/mount/successor.h"

namespace ashlar::csi {
namespace {

using mount_control::Holder;
using std::chrono::minutes;
using std::chrono::seconds;

constexpr auto refresh_interval = seconds(5), retry_interval = seconds(3);
constexpr auto unused_time_max = minutes(1), unserved_time_max = minutes(10);
constexpr std::size_t crashes_per_minute_max = 5;
/// Kubernetes kills a pod 30 seconds after it has asked it to end.
constexpr auto suspension_time_max = seconds(20);

}  // namespace

Outcome<Descriptor> SupervisedMount::lock_among_mounters() const {
  const std::string path = state_.lock_path(key_);
  Descriptor file(::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600));
  if (!file || ::flock(file.get(), LOCK_EX) != 0) return cannot("lock", path);
  return file;
}

/// Reads the mount table, and holds the mount if its client answers.
Outcome<Void> SupervisedMount::refresh() {
  TRY(const std::optional<std::string> found, mounted_volume(mount_point_));
  if (found.value_or("") != mount_id_) {
    mount_id_ = found.value_or("");
    holder_.reset();
    probe_ = {};
    own_client_ = 0;
    crashes_.clear();
    unserved_since_.reset();
  }
  if (holder_ && holder_->update() == Holder::State::gone) holder_.reset();
  if (mount_id_.empty() || holder_) return Void{};
  // Without a holder, check_unheld() finds out what has become of the mount.
  if (Result<Holder> held = Holder::hold(mount_id_)) {
    holder_ = *std::move(held);
    probe_ = {};
  }
  return Void{};
}

/// A mount without a client is dead if requests fail. If they wait, the node plugin holds it.
/// errors  unavailable: the mount waits for a client
Outcome<Void> SupervisedMount::check_unheld(std::chrono::milliseconds wait) {
  if (!probe_.valid()) probe_ = start_statfs(mount_point_);
  if (probe_.wait_for(wait) != std::future_status::ready)
    return refuse(Code::unavailable, fmt::format("the mount {} waits for the node plugin, which "
                                                 "holds its connection to the kernel",
                                                 key_));
  const int error = std::exchange(probe_, {}).get().error;
  // A client that has lost its bricks answers with the same error, but it can be held.
  TRY_VOID(refresh());
  if (holder_ || (error != ENOTCONN && error != ECONNABORTED)) return Void{};
  return unmount("its client and its holders have ended; restart the pods that use it");
}

Outcome<std::string> SupervisedMount::ensure(const VolumeMount& mount) {
  const std::lock_guard lock(mutex_);
  if (is_stopped_) return refuse(Code::unavailable, "the mounter is ending");
  last_used_ = Clock::now();
  TRY_VOID(refresh());
  if (!mount_id_.empty() && !holder_) TRY_VOID(check_unheld(seconds(1)));
  TRY(const Descriptor exclusion, lock_among_mounters());
  TRY_VOID(refresh());
  if (!mount_id_.empty()) return mount_id_;
  if (::mkdir(mount_point_.c_str(), 0700) != 0 && errno != EEXIST)
    return cannot("create", mount_point_);
  if (const Outcome<Void> mounted = mount_volume(mount, mount_point_); !mounted) {
    ::rmdir(mount_point_.c_str());  // if it stays, the next attempt uses it
    return std::unexpected(mounted.error());
  }
  TRY_VOID(refresh());
  if (mount_id_.empty()) return refuse(Code::unavailable, "the client of " + key_ + " has ended");
  own_client_ = mount_control::client_pid(mount_id_).value_or(0);
  log_.info("mounted {}", key_);
  return mount_id_;
}

Outcome<Void> SupervisedMount::resume(const std::string& mount_id, int device) {
  const std::lock_guard lock(mutex_);
  if (is_stopped_) return refuse(Code::unavailable, "the mounter is ending");
  TRY_VOID(refresh());
  if (mount_id_ != mount_id) return refuse(Code::not_found, key_ + " is no longer mounted");
  return holder_ ? Void{} : resume_client(device);
}

// --- Supervision --------------------------------------------------------------------------------

void SupervisedMount::supervise(bool is_in_charge) {
  const std::lock_guard lock(mutex_);
  std::erase_if(children_, [](pid_t child) { return ::waitpid(child, nullptr, WNOHANG) != 0; });
  if (is_stopped_) return;
  if (const Outcome<Void> done = supervise_locked(is_in_charge); !done) {
    log_.warning("{}", done.error().message);
    next_attempt_ = Clock::now() + retry_interval;
  }
}

Outcome<Void> SupervisedMount::supervise_locked(bool is_in_charge) {
  const Holder::State state = holder_ ? holder_->update() : Holder::State::gone;
  if (!is_in_charge || Clock::now() < next_attempt_) return Void{};
  if (holder_ && state == Holder::State::gone) return unmount("its connection was aborted");
  if (holder_ && state != Holder::State::served) return replace_ended_client(state);
  unserved_since_.reset();
  if (holder_ && !has_own_client()) return restart_client();
  if (Clock::now() < next_refresh_) return Void{};
  TRY_VOID(refresh());
  if (!mount_id_.empty() && !holder_) TRY_VOID(check_unheld(std::chrono::milliseconds(200)));
  if (holder_ && !has_own_client()) return Void{};
  is_settled_ = true;
  next_refresh_ = Clock::now() + refresh_interval;
  return mount_id_.empty() ? Void{} : unmount_if_unused();
}

bool SupervisedMount::has_own_client() const {
  return own_client_ != 0 && mount_control::client_pid(mount_id_).value_or(0) == own_client_;
}

void SupervisedMount::adopt(pid_t client) {
  own_client_ = client;
  children_.push_back(client);
  unserved_since_.reset();
  next_attempt_ = {};
}

// The client of another mounter ends with that mounter's container.
Outcome<Void> SupervisedMount::restart_client() {
  const Result<pid_t> client =
      mount_control::start_restart(sibling_program("glusterfs"), mount_id_);
  if (!client)
    return refuse(Code::unavailable,
                  fmt::format("cannot take over {}: {}", key_, describe(client.error())));
  adopt(*client);
  log_.info("took over {}", key_);
  return Void{};
}

Outcome<Void> SupervisedMount::replace_ended_client(Holder::State state) {
  const Clock::time_point now = Clock::now();
  if (!unserved_since_) {
    unserved_since_ = now;
    if (state == Holder::State::crashed) crashes_.push_back(now);
    std::erase_if(crashes_, [&](Clock::time_point crash) { return crash < now - minutes(1); });
  }
  if (crashes_.size() >= crashes_per_minute_max) return unmount("its client keeps crashing");
  if (now > *unserved_since_ + unserved_time_max) return unmount("no client can be started");
  return resume_client(holder_->device());
}

Outcome<Void> SupervisedMount::resume_client(int device) {
  const Result<pid_t> client =
      mount_control::start_resumption(sibling_program("glusterfs"), mount_id_, device);
  if (client) {
    adopt(*client);
    log_.info("resumed {}", key_);
    return refresh();
  }
  const bool is_final = client.error() == mount_control::not_resumable;
  if (is_final) TRY_VOID(unmount(describe(client.error())));
  return refuse(is_final ? Code::not_found : Code::unavailable,
                fmt::format("cannot resume {}: {}", key_, describe(client.error())));
}

// The node plugin records a target before it asks for the mount, and ensure() notes that request.
Outcome<Void> SupervisedMount::unmount_if_unused() {
  TRY(const std::vector<Target> targets, state_.targets());
  if (std::ranges::count(targets, key_, &Target::mount_key) > 0) last_used_ = Clock::now();
  if (Clock::now() < last_used_ + unused_time_max) return Void{};
  return unmount("no pod uses it");
}

Outcome<Void> SupervisedMount::unmount(std::string_view reason) {
  TRY(const Descriptor exclusion, lock_among_mounters());
  TRY(const std::optional<std::string> found, mounted_volume(mount_point_));
  if (found == mount_id_) {
    log_.info("unmounting {}: {}", key_, reason);
    TRY_VOID(detach_volumes(mount_point_));
    ::rmdir(mount_point_.c_str());  // if it stays, the next mount uses it
  }
  return refresh();
}

void SupervisedMount::stop() {
  const std::lock_guard lock(mutex_);
  is_stopped_ = true;
  const Clock::time_point end = Clock::now() + suspension_time_max;
  while (holder_ && holder_->update() == Holder::State::served && has_own_client()) {
    const Result<Void> suspended = mount_control::suspend(mount_id_);
    if (suspended) return log_.info("suspended {}", key_);
    log_.warning("cannot suspend {}: {}", key_, describe(suspended.error()));
    if (Clock::now() > end) return;
    std::this_thread::sleep_for(std::chrono::milliseconds(500));
  }
}

}  // namespace ashlar::csi
