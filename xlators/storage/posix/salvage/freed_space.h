// FreedSpace: space that a deletion has freed, but that the file system does not show yet.
#pragma once

#include <algorithm>
#include <cstdint>
#include <cstdlib>

namespace ashlar::posix {

/// btrfs and ZFS show the space of a deleted file only after their next commit, and XFS frees it in
/// the background. Without this count, each write until then would evict further files.
class FreedSpace {
 public:
  /// Returns the free space, of which the file system shows `shown`. Whatever it has gained since
  /// the last call counts as freed space that has appeared. Concurrent writes can hide such a gain,
  /// so the result exceeds `shown` by at most `credit_max`.
  std::uint64_t total(std::uint64_t shown, std::uint64_t credit_max, std::int64_t now_s) {
    if (std::abs(now_s - freed_at_s_) > delay_max_s) unseen_ = 0;
    if (shown > last_shown_) unseen_ -= std::min(unseen_, shown - last_shown_);
    last_shown_ = shown;
    return shown + std::min(unseen_, credit_max);
  }
  /// `shown_before` is the value of last_shown() before the deletion.
  void add(std::uint64_t amount, std::uint64_t shown_before, std::int64_t now_s) {
    unseen_ += amount;
    last_shown_ = shown_before;
    freed_at_s_ = now_s;
  }
  std::uint64_t last_shown() const { return last_shown_; }

 private:
  /// Space that a snapshot or a clone shares never appears.
  static constexpr std::int64_t delay_max_s = 60;

  std::uint64_t unseen_ = 0, last_shown_ = 0;
  std::int64_t freed_at_s_ = 0;
};

}  // namespace ashlar::posix
