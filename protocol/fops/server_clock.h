// ServerClock: the time by the bricks' clocks, with which a client stamps its changes and judges
// the age of a file. See docs/internals/clients.md.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <ranges>
#include <vector>

#include "core/inode.h"
#include "core/lane.h"

namespace ashlar {

/// One for each graph. It counts from the lane's steady time, so a jump of the client's own clock
/// has no effect. On the lane.
class ServerClock final : public Slot {
 public:
  /// A report is renewed with the next request after this time.
  static constexpr Nanos report_lifetime = std::chrono::seconds(10);

  static ServerClock& of(InodeTable& inodes) {
    return inodes.root()->slots().get_or_make<ServerClock>(slot_index);
  }
  static Nanos since_epoch(FileTime time) {
    return std::chrono::seconds(time.sec) + Nanos(time.nsec);
  }

  /// The brick has read its clock as `reported` after the lane time `asked_at`, and before now.
  void record(const Lane& lane, std::size_t brick, Nanos reported, Nanos asked_at) {
    const Nanos took = lane.now() - asked_at;
    if (took > tolerance) return;
    origins_[brick] = reported - (asked_at + took / 2);
    std::vector<Nanos> sorted = origins_ | std::views::values | std::ranges::to<std::vector>();
    std::ranges::sort(sorted);
    // The client's own clock decides between two medians.
    const Nanos own = since_epoch(lane.wall_time()) - lane.now();
    const Nanos median =
        std::clamp(own, sorted[(sorted.size() - 1) / 2], sorted[sorted.size() / 2]);
    // Small changes would only make the time go back and forth.
    if (!origin_ || std::chrono::abs(median - *origin_) > tolerance / 4) origin_ = median;
  }
  /// The last estimate stays until another brick reports.
  void forget(std::size_t brick) { origins_.erase(brick); }

  /// Returns the client's own time if that is nearly right, or if no brick has reported one.
  FileTime now(const Lane& lane) const {
    const FileTime own = lane.wall_time();
    if (!origin_) return own;
    const Nanos time = *origin_ + lane.now();
    if (std::chrono::abs(time - since_epoch(own)) <= tolerance) return own;
    const auto seconds = std::chrono::floor<std::chrono::seconds>(time);
    return {.sec = seconds.count(), .nsec = static_cast<std::uint32_t>((time - seconds).count())};
  }

 private:
  /// No translator has this index; see also Ledger::slot_index.
  static constexpr std::size_t slot_index = UINT32_MAX - 3;
  /// With the error of a report, two clients stay well within the two seconds that caches allow.
  static constexpr Nanos tolerance = std::chrono::milliseconds(500);

  std::map<std::size_t, Nanos> origins_;  ///< For each brick, its time when the lane's was 0.
  std::optional<Nanos> origin_;
};

/// The present time for the files of the graph.
inline FileTime server_time(InodeTable& inodes, const Lane& lane) {
  return ServerClock::of(inodes).now(lane);
}

}  // namespace ashlar
