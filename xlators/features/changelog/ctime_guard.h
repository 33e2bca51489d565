// CtimeGuard: makes sure that a scan finds a file that was overwritten just before a power loss.
//
// A file system writes the overwritten bytes in place, and can do so before its own journal has the
// new ctime. If the record of the write is lost too, nothing shows that the file has changed.
#pragma once

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>

#include <array>
#include <chrono>
#include <cstdint>
#include <mutex>
#include <string>

#include "core/inode.h"
#include "core/sync.h"
#include "xlators/features/changelog/writer.h"

namespace ashlar::journal {

/// One for each file that is written.
class CtimeGuard : public Slot {
 public:
  /// A scan must look back by more than this time.
  static constexpr std::chrono::seconds interval{30};

  /// Returns when a write at `offset` cannot reach the disk without a recent ctime. Suspends.
  /// cost  1 stat in each interval; for the first overwrite in it, also 1 sync of the journal
  void prepare_write(Writer& writer, const std::string& brick, const Gfid& gfid,
                     std::uint64_t offset) {
    const std::lock_guard turn(mutex_);
    const auto handle = [&] {
      return fmt::format("{}/.glusterfs/{:02x}/{:02x}/{}", brick, gfid.bytes[0], gfid.bytes[1],
                         gfid.text());
    };
    if (const Nanos now = Lane::current().now(); now >= valid_until_) {
      valid_until_ = now + interval;
      unguarded_bytes_ = offload_brief([path = handle()] { return size_of(path); });
    }
    // Later bytes appear only with a new size, which reaches the disk together with the ctime.
    if (offset >= unguarded_bytes_) return;
    unguarded_bytes_ = 0;
    if (!offload([path = handle()] { return touch(path); })) return;
    // The file system commits its journal in order, so this sync includes the new ctime.
    writer.add(gfid, 0, 0, true);
    writer.sync();
  }

 private:
  /// A file without a handle has been removed, so no reader needs it. Blocks.
  static std::uint64_t size_of(const std::string& path) {
    struct stat status{};
    return ::lstat(path.c_str(), &status) == 0 ? static_cast<std::uint64_t>(status.st_size) : 0;
  }

  /// Changes only the ctime. If that fails, the write fails too, or the file is gone. Blocks.
  static bool touch(const std::string& path) {
    struct stat status{};
    if (::lstat(path.c_str(), &status) != 0) return false;
    const std::array<timespec, 2> times = {status.st_atim, {.tv_sec = 0, .tv_nsec = UTIME_OMIT}};
    return ::utimensat(AT_FDCWD, path.c_str(), times.data(), AT_SYMLINK_NOFOLLOW) == 0;
  }

  Mutex mutex_;
  Nanos valid_until_{};
  std::uint64_t unguarded_bytes_ = 0;  ///< A write below this offset must wait for the sync.
};

}  // namespace ashlar::journal
