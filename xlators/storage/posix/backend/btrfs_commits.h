// Commits the transactions of btrfs.
#pragma once

#include <linux/btrfs.h>
#include <sys/ioctl.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <utility>

#include "core/lane.h"
#include "core/result.h"

namespace ashlar::posix {

/// The kernel leaves a requested commit to a thread, which misses the request if it is about to
/// sleep, and then sleeps for the commit interval of 30 seconds. watch() ends that wait.
class BtrfsCommits {
 public:
  /// Commits the running transaction without writing the dirty data of all files. Any thread.
  /// Blocks.
  Errno commit(int fd) {
    std::uint64_t transaction = 0;
    ++requested_;
    const bool has_started = ::ioctl(fd, BTRFS_IOC_START_SYNC, &transaction) == 0;
    ++started_;
    const bool is_done = has_started && ::ioctl(fd, BTRFS_IOC_WAIT_SYNC, &transaction) == 0;
    return is_done ? Errno::ok : last_errno();
  }

  /// Makes a commit whenever a requested one has not started for a second. Suspends until the fiber
  /// is canceled.
  void watch(int fd) const {
    std::uint64_t due = 0;
    while (this_fiber::sleep_for(std::chrono::seconds(1)) != Wake::canceled) {
      if (started_ >= std::exchange(due, requested_.load())) continue;
      // Unlike syncfs, this does not consume the write-back errors that a checkpoint must see. If
      // it fails, so does the wait for the same transaction in commit().
      offload_brief([fd] { (void)::ioctl(fd, BTRFS_IOC_SYNC, nullptr); });
    }
  }

 private:
  std::atomic<std::uint64_t> requested_ = 0, started_ = 0;
};

}  // namespace ashlar::posix
