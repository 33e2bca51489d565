// Makes heal, rebalance and scrub yield to clients (docs/internals/quality-of-service.md).
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "core/inode.h"
#include "core/sync.h"
#include "core/xlator.h"
#include "protocol/keys.h"

namespace ashlar::qos {

inline constexpr std::uint32_t full_share = 100;

/// Tells one piece of background work when to pause. The work pauses itself, between its steps,
/// because a request that waited on the brick would keep its locks from the clients.
class Pacer {
 public:
  /// Follows the bricks below `top`.
  static Pacer below(Xlator& top) {
    Pacer pacer;
    for (std::vector<Xlator*> open = {&top}; !open.empty();) {
      Xlator* xlator = open.back();
      open.pop_back();
      if (xlator->children().empty()) pacer.bricks_.push_back(xlator);
      open.insert(open.end(), xlator->children().begin(), xlator->children().end());
    }
    return pacer;
  }
  /// Follows the brick of which `storage` is a part.
  static Pacer above(Xlator& storage) {
    Pacer pacer;
    for (Xlator* xlator = &storage; !xlator->parents().empty();) {
      xlator = xlator->parents().front();
      if (xlator->type() == "performance/io-threads") pacer.bricks_.push_back(xlator);
    }
    return pacer;
  }

  /// The lowest share that a brick grants. A brick that does not answer grants the full share.
  /// cost  1 round trip each second. Suspends.
  std::uint32_t share() {
    constexpr Nanos answer_wait = std::chrono::milliseconds(200);
    const Lane& lane = Lane::current();
    if (lane.now() < ask_after_) return share_;
    ask_after_ = lane.now() + period;
    std::uint32_t lowest = full_share;
    parallel(bricks_, [&](Xlator* brick) {
      Call call{.pid = pids::heal_info, .deadline = lane.now() + answer_wait};
      Getxattr ask{.loc = Loc::of(brick->inodes().root()),
                   .name_ = std::string(background_share.text)};
      if (const Result<Getxattr::Reply> reply = brick->fop(call, ask))
        lowest = static_cast<std::uint32_t>(std::clamp<std::int64_t>(
            reply->dict.get_int(background_share).value_or(full_share), 1, lowest));
      return Void{};
    });
    return share_ = lowest;
  }

  /// Returns at once during the first share() percent of each second of the time of day, and
  /// otherwise sleeps until the next second. All daemons of a pool thus work at the same time, and
  /// leave the same time to the clients. The caller must hold no lock that clients need. Suspends.
  void pause() {
    const Nanos turn = period * share() / full_share;
    const Nanos phase(Lane::current().wall_time().nsec);
    if (phase >= turn) this_fiber::sleep_for(period - phase);
  }

 private:
  static constexpr Nanos period = std::chrono::seconds(1);

  std::vector<Xlator*> bricks_;
  std::uint32_t share_ = full_share;
  Nanos ask_after_ = Nanos::min();
};

}  // namespace ashlar::qos
