// Waits for the end of brick processes, and orders the sync that follows with the next start.
#include "glusterd/services/recovery/exit_watch.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "core/storage/mount_identity.h"

namespace ashlar::glusterd {
namespace {

constexpr Nanos exit_sync_wait = std::chrono::seconds(30);
constexpr Nanos other_disks_wait = std::chrono::seconds(2);
constexpr Nanos exit_poll_min = std::chrono::milliseconds(1);
constexpr Nanos exit_poll_max = std::chrono::milliseconds(50);
/// A killed process closes its sockets and its pid file within this time of each other.
constexpr Nanos exit_duration_max = std::chrono::milliseconds(500);

Descriptor open_index_directory(const std::string& brick) {
  const std::string path = brick + "/.glusterfs/indices";
  return Descriptor(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
}

std::string mount_of_descriptor(int directory) {
  return mount_identity(fmt::format("/proc/self/fd/{}", directory));
}

/// Empty if the record cannot be read.
std::string recovery_text_in(BrickXattrs xattrs, int directory) {
  return read_recovery_text(xattrs, directory, RecoveryRecord::file_name).value_or("");
}

/// Succeeds only when the last thread of the brick's process has ended.
bool try_lock_pid_file(int pid_file) { return ::flock(pid_file, LOCK_EX | LOCK_NB) == 0; }

}  // namespace

void ExitWatch::watch(const std::shared_ptr<ServiceProcess>& process) {
  const ServiceNames& names = process->service();
  const auto pid_file = std::make_shared<Descriptor>(
      offload_brief([&] { return ::open(names.pid_file.c_str(), O_RDWR | O_CLOEXEC); }));
  if (!*pid_file || is_closing_) return;
  Brick& brick = bricks_[names.name];
  // A second sync would succeed, because the kernel reports an error only once.
  if (brick.is_watched || brick.outcome == StopOutcome::failure_not_recorded) return;
  brick.is_watched = true;
  brick.awaited_until = never;
  ++opening_;
  nursery_.spawn([this, &brick, process, pid_file] {
    follow(brick, *process, pid_file->get());
    ::flock(pid_file->get(), LOCK_UN);  // a child that is being started shares the descriptor
    brick.is_watched = false;
    changed_.notify_all();
  });
}

void ExitWatch::follow(Brick& brick, const ServiceProcess& process, int pid_file) {
  std::optional<BrickXattrs> xattrs;
  Descriptor directory = offload([&] {
    const Result<BrickXattrs> found = BrickXattrs::of_root(process.service().name);
    if (!found) return Descriptor();  // the stop stays unproven
    xattrs = *found;
    return open_index_directory(process.service().name);
  });
  const bool was_running = !try_lock_pid_file(pid_file);
  --opening_;
  changed_.notify_all();
  if (was_running) brick.outcome.reset();
  if (directory && !brick.outcome && await_exit(process, pid_file)) {
    // Bricks can share a file system. A descriptor that is opened after this sync would miss the
    // error that this sync receives.
    changed_.wait_until([this] { return opening_ == 0; }, lane_.now() + other_disks_wait);
    const StopOutcome outcome = offload([&] {
      const bool is_own_record =
          recovery_text_in(*xattrs, directory.get()) != brick.record_before_start;
      return record_stop_of_dead_brick({.xattrs = *xattrs,
                                        .directory = directory.get(),
                                        .mount = mount_of_descriptor(directory.get()),
                                        .was_held_open = was_running && is_own_record});
    });
    brick.outcome = outcome;
    report(process, outcome);
  }
  offload([&] { directory = {}; });  // this completes a lazy unmount, which can take long
}

/// Returns true with the pid file locked, or false if glusterd ends before the process does.
bool ExitWatch::await_exit(const ServiceProcess& process, int pid_file) {
  Nanos pause = exit_poll_min, closes_at = never;
  while (!try_lock_pid_file(pid_file)) {
    if (is_closing_) {
      closes_at = std::min(closes_at, lane_.now() + exit_duration_max);
      if (lane_.now() >= closes_at || offload_brief([&] { return process.find_pid(); }))
        return false;
    } else if (process.is_online()) {
      changed_.wait();
      pause = exit_poll_min;
      continue;
    }
    changed_.wait(lane_.now() + pause);
    pause = std::min(pause + exit_poll_min, exit_poll_max);
  }
  return true;
}

void ExitWatch::report(const ServiceProcess& process, StopOutcome outcome) const {
  const std::string& label = process.service().label;
  if (outcome == StopOutcome::recorded)
    log_.info("{} did not stop cleanly; its file system is now synced, and it has lost nothing",
              label);
  else if (outcome == StopOutcome::not_recorded)
    log_.warning(
        "cannot record the stop of {}; unless it runs again first, it will treat the next reboot "
        "as a power loss",
        label);
  else if (outcome == StopOutcome::sync_failed || outcome == StopOutcome::failure_not_recorded)
    log_.error("cannot sync the file system of {}; recent changes may be lost, so check its disk",
               label);
}

bool ExitWatch::await_stop(const std::string& path) {
  Brick& brick = bricks_[path];
  wake();
  brick.awaited_until = std::min(brick.awaited_until, lane_.now() + exit_sync_wait);
  changed_.wait_until([&] { return !brick.is_watched; }, brick.awaited_until);
  return !brick.is_watched;
}

bool ExitWatch::is_overdue(const std::string& path) const {
  const auto found = bricks_.find(path);
  return found != bricks_.end() && found->second.is_watched &&
         found->second.awaited_until <= lane_.now();
}

Outcome<Void> ExitWatch::prepare_start(const std::string& path) {
  if (!await_stop(path))
    return refuse(
        fmt::format("the changes of the previous process of brick {} are still being written to "
                    "its disk; if this persists, check the disk",
                    path));
  Brick& brick = bricks_[path];
  const Result<bool> has_lost = offload([&]() -> Result<bool> {
    TRY(const BrickXattrs xattrs, BrickXattrs::of_root(path));
    const Descriptor directory = open_index_directory(path);
    brick.record_before_start = recovery_text_in(xattrs, directory.get());
    return record_loss_since_stop({xattrs, directory.get(), mount_of_descriptor(directory.get())},
                                  brick.outcome.value_or(StopOutcome::unproven));
  });
  if (has_lost.value_or(false) && brick.outcome != StopOutcome::failure_not_recorded)
    log_.warning("brick {} has been restored from a copy that was made while it ran", path);
  if (!has_lost)
    return refuse(
        fmt::format("cannot record that brick {} may have lost changes: {}; check its disk, and "
                    "unmount and mount its file system",
                    path, describe(has_lost.error())));
  brick.outcome.reset();
  return Void{};
}

void ExitWatch::close() {
  is_closing_ = true;
  wake();
  nursery_.join();
}

}  // namespace ashlar::glusterd
