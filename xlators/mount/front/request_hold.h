// Makes the requests of a mount or a libgfapi program wait for the next graph.
#pragma once

#include <type_traits>

#include "core/sync.h"

namespace ashlar::front {

/// Waits while a graph switch is in progress, and otherwise until `held_until`. The owner notifies
/// `changed` when it changes either variable. Suspends, and is not interruptible.
/// is_exempt  whether the request need not wait until `held_until`
template <class IsExempt = std::false_type>
void await_graph(Lane& lane, Condition& changed, const bool& is_switching, const Nanos& held_until,
                 IsExempt is_exempt = {}) {
  const Shield shield;  // both waits end by themselves
  while (is_switching || (held_until > Nanos(0) && lane.now() < held_until && !is_exempt()))
    changed.wait(is_switching ? never : held_until);
}

}  // namespace ashlar::front
