// ChangeCounter lets a sync skip work when nothing has changed since the last one.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>

namespace ashlar::posix {

/// Tracks whether some kind of change has happened since the last sync that covered it. A new
/// counter reports a change, because an earlier process may have left one. Any thread.
class ChangeCounter {
 public:
  /// Call this after the change.
  void record_change() { ++changes_; }
  /// Call this before a sync. If the sync succeeds, pass the value, if any, to record_synced().
  std::optional<std::uint64_t> unsynced() const {
    const std::uint64_t changes = changes_;
    return changes == synced_ ? std::nullopt : std::optional(changes);
  }
  void record_synced(std::uint64_t changes) { synced_ = changes; }

 private:
  std::atomic<std::uint64_t> changes_ = 1;
  std::atomic<std::uint64_t> synced_ = 0;
};

}  // namespace ashlar::posix
