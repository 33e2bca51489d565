// Locks names on their hashed subvolumes (docs/internals/distribution.md).
#include "xlators/cluster/distribute/namespace/name_locks.h"

#include <fmt/format.h>

#include <algorithm>
#include <tuple>

#include "xlators/cluster/distribute/directory/directories.h"
#include "xlators/cluster/distribute/retry_limits.h"

namespace ashlar::distribute {

Result<NamespaceLock> NameLocks::lock_names(Call& call, const std::vector<Loc>& names) {
  for (int attempt = 0; attempt < retry_limits::layout_changes; ++attempt) {
    NamespaceLock lock{LockSet(context_, call), {}};
    TRY(const bool is_current, lock_and_check(call, names, lock));
    if (is_current) {
      lock.call = lock.locks.guard(call);
      return lock;
    }
    lock.locks.release();
    for (const Loc& loc : names) TRY_VOID(directories_.refresh_layout(call, loc.parent));
  }
  return raise(Errno::io, fmt::format("{}: the layout of the parent directory changed during each "
                                      "of {} attempts to lock the name",
                                      describe(names.front()), retry_limits::layout_changes));
}

/// One attempt. Returns false if a layout has changed.
Result<bool> NameLocks::lock_and_check(Call& call, const std::vector<Loc>& names,
                                       NamespaceLock& out) {
  std::vector<std::size_t> order;
  std::vector<Range> ranges;
  for (const Loc& loc : names) {
    TRY(const LayoutPtr layout, directories_.complete_layout(call, loc.parent));
    TRY(const Child hashed, directories_.hashed_child(*layout, loc.name));
    order.push_back(out.hashed.size());
    out.hashed.push_back(hashed);
    ranges.push_back((*layout)[hashed].range);
  }
  std::ranges::sort(order, {}, [&](std::size_t i) {
    return std::tuple(child_name(out.hashed[i]), names[i].pargfid(), names[i].name);
  });
  const bool are_same =
      names.size() == 2 && names[0].parent == names[1].parent && names[0].name == names[1].name;
  if (are_same) order.pop_back();
  for (const std::size_t i : order) {
    const Child hashed = out.hashed[i];
    TRY_VOID(out.locks.lock_inode(hashed, names[i].parent, dht_keys::layout_domain, Flock::read));
    // The layout cannot change from here on. Check that it is still the one that was used.
    bool is_current = false;
    Result<Void> locked = raise(Errno::canceled);
    Result<bool> checked = false;
    Nursery nursery;
    nursery.spawn(
        [&] { checked = directories_.has_range(call, names[i].parent, hashed, ranges[i]); });
    locked = out.locks.lock_entry(hashed, names[i].parent, names[i].name);
    nursery.join();
    TRY_VOID(std::move(locked));
    TRY(is_current, std::move(checked));
    if (!is_current) return false;
  }
  return true;
}

}  // namespace ashlar::distribute
