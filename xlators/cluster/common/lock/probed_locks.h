// Changes to one piece of a file that rely on a lock which was taken on another object.
#pragma once

#include "core/xlator.h"
#include "xlators/cluster/common/lock/on_all_children.h"

namespace ashlar::cluster {

/// Runs `change(Call&)` for a descriptor that has POSIX locks. `probe()` checks that it still has
/// them. A request is not sent after a reconnect without a new probe, because the locks may have
/// gone to another client in between. `change` must be safe to repeat. Suspends
template <class Probe, class Change>
std::invoke_result_t<Change, Call&> with_probed_locks(Lane& lane, const Call& caller, Probe probe,
                                                      Change change) {
  constexpr int attempts_max = 3;
  for (int attempt = 1;; ++attempt) {
    TRY_VOID(probe());
    Call call = relying_on_locks(caller, lane.now());
    auto outcome = change(call);
    if (outcome || outcome.error() != Errno::notconn || attempt == attempts_max) return outcome;
  }
}

}  // namespace ashlar::cluster
