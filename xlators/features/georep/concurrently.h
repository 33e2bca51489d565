// Runs work for many keys at once, with a bound on the number of fibers.
#pragma once

#include <algorithm>
#include <cstddef>
#include <vector>

#include "core/sync.h"

namespace ashlar::georep {

/// Calls `work` for each key, with up to `limit` calls at a time. A cancellation skips the
/// remaining keys. Suspends.
template <class Key, class Work>
void for_each_concurrently(const std::vector<Key>& keys, std::size_t limit, Work work) {
  Nursery nursery;
  std::size_t next = 0, running = std::min(limit, keys.size());
  Condition ended;
  for (std::size_t i = running; i > 0; --i)
    nursery.spawn([&] {
      while (next < keys.size() && !this_fiber::stopping()) work(keys[next++]);
      --running;
      ended.notify_all();
    });
  ended.wait_until([&] { return running == 0; });
  nursery.close();  // passes on a cancellation
}

}  // namespace ashlar::georep
