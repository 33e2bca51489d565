// Locks names on their hashed subvolumes (docs/internals/distribution.md).
#include "xlators/cluster/distribute/namespace/name_locks.h"

#include <fmt/format.h>

#include <algorithm>
#include <numeric>
#include <set>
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

/// Sets `out.hashed` and `out.ranges` from the cached layouts.
Result<Void> NameLocks::hash_names(Call& call, const std::vector<Loc>& names, NamespaceLock& out) {
  for (const Loc& loc : names) {
    TRY(const LayoutPtr layout, directories_.complete_layout(call, loc.parent));
    TRY(const Child hashed, directories_.hashed_child(*layout, loc.name));
    out.hashed.push_back(hashed);
    out.ranges.push_back((*layout)[hashed].range);
  }
  return Void{};
}

Result<NamespaceLock> NameLocks::try_lock(Call& call, const std::vector<Loc>& names,
                                          const std::vector<std::pair<Child, InodePtr>>& files) {
  NamespaceLock lock{LockSet(context_, call), {}};
  TRY_VOID(hash_names(call, names, lock));
  constexpr LockSet::Wait at_once = LockSet::Wait::no;
  Result<Void> all;
  const auto note = [&](Result<Void> locked) {
    if (!locked) all = std::move(locked);
  };
  Nursery nursery;
  for (const auto& file : files)
    nursery.spawn([&, file] {
      note(lock.locks.lock_inode(file.first, file.second, dht_keys::migrate_domain, Flock::write,
                                 at_once));
    });
  std::set<std::pair<Child, Gfid>> layouts;
  for (std::size_t i = 0; i < names.size(); ++i) {
    if (layouts.emplace(lock.hashed[i], names[i].pargfid()).second)
      nursery.spawn([&, i] {
        note(lock.locks.lock_inode(lock.hashed[i], names[i].parent, dht_keys::layout_domain,
                                   Flock::read, at_once));
      });
    nursery.spawn([&, i] {
      note(lock.locks.lock_entry(lock.hashed[i], names[i].parent, names[i].name, at_once));
    });
  }
  nursery.join();
  TRY_VOID(std::move(all));
  lock.call = lock.locks.guard(call);
  return lock;
}

bool NameLocks::has_current_ranges(const NamespaceLock& lock, const std::vector<Loc>& names) {
  bool is_current = true;
  Nursery nursery;
  for (std::size_t i = 0; i < names.size(); ++i)
    nursery.spawn([&, i] {
      Call call = lock.call;
      // An error is left to the caller's next attempt, which waits for its locks.
      if (!directories_.has_range(call, names[i].parent, lock.hashed[i], lock.ranges[i])
               .value_or(false))
        is_current = false;
    });
  nursery.join();
  return is_current;
}

/// One attempt. Returns false if a layout has changed.
Result<bool> NameLocks::lock_and_check(Call& call, const std::vector<Loc>& names,
                                       NamespaceLock& out) {
  TRY_VOID(hash_names(call, names, out));
  std::vector<std::size_t> order(names.size());
  std::iota(order.begin(), order.end(), 0);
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
        [&] { checked = directories_.has_range(call, names[i].parent, hashed, out.ranges[i]); });
    locked = out.locks.lock_entry(hashed, names[i].parent, names[i].name);
    nursery.join();
    TRY_VOID(std::move(locked));
    TRY(is_current, std::move(checked));
    if (!is_current) return false;
  }
  return true;
}

}  // namespace ashlar::distribute
