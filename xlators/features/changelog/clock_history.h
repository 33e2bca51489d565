// ClockHistory: remembers that the brick's clock has been set back, so that scans can allow for it.
#pragma once

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <mutex>
#include <sstream>
#include <string>
#include <utility>

#include "core/log.h"
#include "core/storage/brick_xattrs.h"
#include "core/storage/files.h"
#include "core/sync.h"
#include "protocol/keys.h"

namespace ashlar::journal {

/// A scan selects objects by their ctime. Once the clock has gone back from one time to another, a
/// reader that knows all changes up to a time in between can have missed changes with any ctime in
/// that range. The state is an xattr of the brick's directory .glusterfs.
class ClockHistory {
 public:
  /// The stored time of the clock is at most so old, apart from a power loss.
  static constexpr std::int64_t store_interval_s = 30;

  ClockHistory(Lane& lane, const Log& log, std::string directory)
      : lane_(lane), log_(log), directory_(std::move(directory)) {}

  /// Call this around each change, and at least every `store_interval_s`.
  /// cost  1 reading of the clock; 1 sync if it has gone back. May suspend.
  void watch() {
    const std::int64_t now_s = lane_.wall_time().sec;
    if (is_loaded_ && !is_jump_unstored_ && now_s >= latest_s_ - step_max_s) {
      latest_s_ = std::max(latest_s_, now_s);
      return;
    }
    const Shield shield;
    const std::lock_guard turn(mutex_);
    if (!is_loaded_) load();
    if (now_s < latest_s_ - step_max_s) {
      log_.warning("the clock has gone back by {} s; scans of the change journal allow for that",
                   latest_s_ - now_s);
      low_s_ = high_s_ == 0 ? now_s : std::min(low_s_, now_s);
      high_s_ = std::max(high_s_, latest_s_ + 4 * store_interval_s);
      latest_s_ = now_s;
      is_jump_unstored_ = true;
    }
    latest_s_ = std::max(latest_s_, now_s);
    if (is_jump_unstored_) write(true);
    is_jump_unstored_ = false;
  }

  /// Stores the time, so that the next process notices a clock that starts behind it. Suspends.
  void store() {
    watch();
    const std::lock_guard turn(mutex_);
    write(false);
  }

  /// The earliest ctime that a change after `since_s` can have.
  std::int64_t earliest_ctime_after(std::int64_t since_s) const {
    return since_s <= high_s_ ? std::min(since_s, low_s_) : since_s;
  }

 private:
  static constexpr const char* xattr = clock_xattr;
  /// The margin of a scan covers this.
  static constexpr std::int64_t step_max_s = 10;

  /// A journal of an earlier release has no record.
  void load() {
    std::array<char, 80> text{};
    offload([&] {
      return BrickXattrs::of_served_brick().get(directory_ + '/', xattr, text.data(),
                                                text.size() - 1);
    });
    if (std::istringstream in(text.data()); !(in >> latest_s_ >> low_s_ >> high_s_))
      latest_s_ = low_s_ = high_s_ = 0;
    is_loaded_ = true;
  }

  /// The next store() repeats a write that has failed.
  void write(bool is_jump) {
    const std::string text = fmt::format("{} {} {}", latest_s_, low_s_, high_s_);
    const Errno stored = offload([&] {
      const Descriptor file(::open(directory_.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
      return file &&
                     BrickXattrs::of_served_brick().set(file.get(), xattr, text.data(),
                                                        text.size()) == 0 &&
                     (!is_jump || ::fsync(file.get()) == 0)
                 ? Errno::ok
                 : last_errno();
    });
    if (stored != Errno::ok && is_jump)
      log_.error("cannot set {} on {}: {}; if the brick stops now, make a full backup", xattr,
                 directory_, describe(stored));
  }

  Lane& lane_;
  const Log& log_;
  const std::string directory_;
  Mutex mutex_;
  bool is_loaded_ = false, is_jump_unstored_ = false;
  std::int64_t latest_s_ = 0;
  std::int64_t low_s_ = 0, high_s_ = 0;  ///< Cover all jumps; 0 if there has been none.
};

}  // namespace ashlar::journal
