// Decides which writes of a replica set are relayed (docs/internals/stream-writes.md).
#pragma once

#include <cstdint>
#include <optional>

#include "protocol/streams/relay.h"
#include "xlators/cluster/replicate/group.h"
#include "xlators/cluster/replicate/transaction/relay_gauge.h"

namespace ashlar::replicate {

/// Knows which bricks take part in relayed writes, and whether relaying works and is of use.
class RelayPlanner {
 public:
  /// The first attempt of one large write.
  struct Attempt {
    std::optional<relay::Plan> plan;  ///< Empty if each child gets the whole payload.
    ChildSet relayed;                 ///< The holders of the plan, and an arbiter that takes part.
    Sessions sessions{};

    Route route() const { return plan ? Route::relayed : Route::direct; }
    /// Adapts a copy of the write for the child.
    void apply_to(std::size_t child, Write& request) const;
  };

  explicit RelayPlanner(Group& group) : group_(group) {}

  /// Whether relaying is on and the write is large enough.
  bool applies_to(const Write& op) const;
  /// Bracket the first attempt of each such write.
  Attempt begin(const Write& op, ChildSet targets);
  void end(const Attempt& attempt, const Answers<Write>& answers);
  void dump(StateDump& out) const;

 private:
  void pause();

  Group& group_;
  RelayGauge gauge_;
  ChildSet offering_;
  Sessions offered_in_{};
  Nanos paused_until_{0}, pause_{0};
  std::uint64_t relayed_count_ = 0, failed_count_ = 0;
};

}  // namespace ashlar::replicate
