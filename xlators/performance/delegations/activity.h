// Orders this client's own changes against the replies with which it fills its cache.
#pragma once

#include <cstdint>
#include <optional>
#include <unordered_map>
#include <vector>

#include "protocol/delegation.h"

namespace ashlar::delegation {

/// A logical clock.
using Tick = std::uint64_t;

/// Knows which keys are being changed, and when each was last changed. The past is kept in a table
/// of fixed size, in which a collision makes a key look more recently changed than it is.
class Activity {
 public:
  /// The cache shows a direct change when it has ended, and a logged one from its beginning.
  enum class Kind : std::uint8_t { direct, logged };

  Tick now() const { return clock_; }
  Tick advance() { return ++clock_; }
  Tick begin(const Touched& touched, Kind kind);
  void end(const Touched& touched, Kind kind);
  /// Outdates the replies to all requests that have been sent so far.
  void outdate(Key key) { ended_[key % ended_.size()] = advance(); }

  /// Whether a direct change is under way.
  bool is_changing(Key key) const;
  /// Whether no other direct change has overlapped the one that began at `began`.
  bool is_alone(Key key, Tick began) const;
  /// Records the attributes after a write that is about to end. Returns those after all writes that
  /// have overlapped, if this is the last, all began after `since`, none has changed the size or
  /// the allocation that another has seen, and nothing else has changed the object meanwhile.
  std::optional<Iatt> merge_write(const Iatt& stat, Tick since);
  /// Whether the reply to a request that was sent at `sent` shows all of this client's changes.
  bool is_unchanged_since(Key key, Tick sent) const {
    return ended_[key % ended_.size()] <= sent && !running_.contains(key);
  }

 private:
  struct Running {
    std::uint32_t direct = 0, logged = 0;
    Tick last_direct = 0;  ///< When a direct change last began or ended.
    Tick first_began = 0;
    std::uint64_t unmerged = 0;  ///< The changes since then that `written` does not include.
    Iatt written;
  };

  Tick clock_ = 0;
  std::unordered_map<Key, Running> running_;
  std::vector<Tick> ended_ = std::vector<Tick>(16381);
};

}  // namespace ashlar::delegation
