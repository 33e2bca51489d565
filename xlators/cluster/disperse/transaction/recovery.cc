// Recovers objects on which too few bricks agree after a power loss or a failed sync. Each repair
// returns true if it has changed bricks, which must then be examined again.
#include <algorithm>
#include <array>
#include <set>
#include <tuple>

#include "core/runtime/invariant.h"
#include "core/runtime/reached.h"
#include "xlators/cluster/disperse/transaction/held_lock.h"

namespace ashlar::disperse {

/// The bricks whose content matches their version. An empty object that heal has just created never
/// outvotes a damaged fragment.
ChildSet HeldLock::sound() const {
  ChildSet children = answered_ - damaged_;
  if (damaged_.empty()) return children;
  for (const std::size_t child : children)
    if (seen_[child].version.is_zero()) children.remove(child);
  return children;
}

/// The bricks that may have had any state: they are down, or have lost their content.
ChildSet HeldLock::unknown() const {
  ChildSet children = (group_.all() - answered_) | healing_;
  for (const std::size_t child : answered_)
    if (seen_[child].version.is_zero()) children.add(child);
  return children;
}

/// The bricks on which heal has created the object although their disks have lost nothing, so that
/// it never had a state there. Heal does not create the root.
ChildSet HeldLock::without_earlier_state() const {
  ChildSet children;
  if (lock_.inode->is_root()) return children;
  for (const std::size_t child : answered_)
    if (seen_[child].version.is_zero() && !seen_[child].is_unfilled()) children.add(child);
  return children;
}

std::uint64_t HeldLock::highest_data_version() const {
  std::uint64_t highest = 0;
  for (const std::size_t child : answered_ - healing_)
    highest = std::max(highest, seen_[child].version.data);
  return highest;
}

// --- Rolling back --------------------------------------------------------------------------------

/// The state that the brick's version and size describe.
SyncPoint HeldLock::claim_of(std::size_t child) const {
  return point_of(seen_[child].version.data, seen_[child].size);
}

/// Every brick can empty its fragment. But a truncation that only stale bricks have must not
/// replace data that the others have changed or synced without them, and that may still be
/// restored. The versions do not tell which came first, because their steps are random.
ChildSet HeldLock::able_to_reach(const SyncPoint& point) const {
  const ChildSet known = answered_ - unknown();
  const auto holders_of = [&](const SyncPoint& state) {
    return known.where([&](std::size_t child) {
      const Fragment& one = fragments_[child];
      const bool is_there = one.is_sound() && state == claim_of(child);
      return is_there || one.durable == state || one.base == state;
    });
  };
  const auto may_be_restored = [&](const std::optional<SyncPoint>& state) {
    return state && state->size > 0 &&
           group_.is_enough(holders_of(*state) | (unknown() - without_earlier_state()));
  };
  const ChildSet holders = holders_of(point);
  if (point.size > 0) return holders;
  for (const std::size_t child : known - holders) {
    const Fragment& one = fragments_[child];
    if (!one.left_behind.value_or(group_.all()).contains(holders)) continue;
    if (std::ranges::none_of(std::array{one.durable, one.base, std::optional(claim_of(child))},
                             may_be_restored))
      continue;
    reached("disperse: a rollback does not empty a file that was changed without the empty bricks");
    return holders;
  }
  return known;
}

/// Whether bricks that are down could complete the unharmed fragments in this state.
bool HeldLock::may_be_completed(const SyncPoint& point) const {
  ChildSet having, targets;
  for (const std::size_t child : answered_ - unknown()) {
    const Fragment& one = fragments_[child];
    // A brick that has outlived another has not shared its loss.
    const bool has_outlived = !(group_.ranking().below(child) - group_.reverted()).empty();
    const bool is_unharmed = one.is_unharmed() || (one.is_sound() && has_outlived);
    if (!is_unharmed || (claim_of(child) != point && one.durable != point)) continue;
    having.add(child);
    targets |= group_.all() - one.left_behind.value_or(ChildSet());
  }
  return group_.is_enough(having | (targets - answered_ - lacking_));
}

/// Whether a brick that took part in the state which `holder` has on its disk has never made that
/// state durable. No client has then been told that it is synced, whatever the other bricks have.
bool HeldLock::has_failed_on_a_target(const Fragment& holder, const SyncPoint& point) const {
  if (!holder.left_behind) return false;
  for (const std::size_t child : answered_ - unknown() - *holder.left_behind) {
    const Fragment& one = fragments_[child];
    if (one.has_unknown_losses || one.last_synced_version >= point.version) continue;
    if (one.is_sound() ? one.is_rolled_back || claim_of(child) < point : one.has_way_back())
      return true;
  }
  return false;
}

/// The newest state that enough bricks can reach. Empty if that could undo an acknowledged sync, or
/// writes that bricks which are down may still complete.
std::optional<SyncPoint> HeldLock::choose_rollback() const {
  const ChildSet known = answered_ - unknown();
  std::set<SyncPoint, std::greater<>> points;
  ChildSet ahead = (unknown() - without_earlier_state()) | (known & group_.reverted());
  for (const std::size_t child : known) {
    const Fragment& one = fragments_[child];
    for (const std::optional<SyncPoint>& point : {one.durable, one.base})
      if (point) points.insert(*point);
    if (one.is_sound() && !one.durable) points.insert(claim_of(child));
    // Damage that no lost write explains may hide any state.
    if (!one.is_sound() && !one.has_way_back()) ahead.add(child);
  }
  if (group_.is_enough(ahead)) return std::nullopt;
  for (const SyncPoint& point : points) {
    if (group_.is_enough(able_to_reach(point))) return point;
    if (may_be_completed(point)) {
      reached("disperse: a rollback waits for bricks that could complete the verified fragments");
      return std::nullopt;
    }
    bool was_synced = false;
    for (const std::size_t child : known) {
      const Fragment& one = fragments_[child];
      // A rollback that too few bricks have completed is repeated, which discards nothing.
      if ((one.durable != point || one.is_rolled_back) && one.base != point) continue;
      ahead.add(child);
      if (one.base != point && has_failed_on_a_target(one, point))
        reached("disperse: a state that one of its targets has not synced is passed over");
      else
        was_synced = true;
    }
    if (was_synced && group_.is_enough(ahead)) break;
  }
  return std::nullopt;
}

/// cost  as reset_fragments(), in which each brick syncs four times. Suspends.
bool HeldLock::roll_back(ChildSet lacking) {
  if (lock_.inode->type() != S_IFREG) return false;
  if (group_.is_being_removed(lacking & witnesses_, answered_, seen_)) return false;
  bool has_lost_writes = false;
  for (const std::size_t child : answered_) {
    const Fragment& one = fragments_[child];
    // An interrupted rollback may have repaired all fragments that had failed, and no others.
    has_lost_writes |= one.is_unverified || one.has_failed || one.is_rolled_back;
  }
  const auto data = [&](std::size_t child) {
    return std::pair(seen_[child].version.data, seen_[child].size);
  };
  if (group_.is_enough(most_alike(sound() - unknown(), data))) return false;
  const std::optional<SyncPoint> target = has_lost_writes ? choose_rollback() : std::nullopt;
  if (!target) return may_accept_fragments_ && accept_fragments(lacking);
  const ChildSet discarded = most_alike(sound() - unknown(), [&](std::size_t child) {
    return fragments_[child].durable.value_or(claim_of(child));
  });
  invariant(!group_.is_enough(discarded) || fragments_[discarded.front()].durable.value_or(
                                                claim_of(discarded.front())) <= *target,
            "a rollback discards no state for which enough bricks vouch");
  reached("disperse: a file is rolled back to its last synced state");
  group_.log().warning(
      "<gfid:{}>: too many bricks have lost unsynced writes; the file is rolled back to its last "
      "synced state, of {} bytes; see \"gluster volume salvage VOLNAME list\" for the rest",
      lock_.inode->gfid().text(), target->size);
  reset_fragments(able_to_reach(*target), *target);
  return true;
}

/// Declares the newest fragments to be the file, although no brick vouches for them. It takes only
/// as many as are needed, and heal rebuilds the others from them, so that all reads agree.
/// cost  as roll_back(). Suspends.
bool HeldLock::accept_fragments(ChildSet lacking) {
  if ((answered_ | lacking) != group_.all()) return false;
  std::vector<std::size_t> newest;
  for (const std::size_t child : answered_ - unknown())
    if (fragments_[child].length >= chunk_bytes) newest.push_back(child);
  if (newest.size() < group_.needed()) return false;
  std::ranges::sort(newest, std::greater(), [&](std::size_t child) {
    const Fragment& one = fragments_[child];
    return std::tuple(seen_[child].version.data, one.is_sound(), one.length, child);
  });
  newest.resize(group_.needed());
  ChildSet chosen;
  std::uint64_t size = seen_[newest.front()].size;
  for (const std::size_t child : newest) {
    chosen.add(child);
    size = std::min(size, group_.align_down(fragments_[child].length * group_.needed()));
  }
  group_.log().warning(
      "<gfid:{}>: the administrator has accepted its fragments; the file has {} bytes, and can be "
      "corrupt wherever it was changed after its last sync",
      lock_.inode->gfid().text(), size);
  // No undo log leads to this version, so the bricks keep the bytes that they have.
  reset_fragments(chosen, point_of(highest_data_version() + 1, size));
  has_accepted_fragments_ = true;
  return true;
}

/// Makes the bricks bring their fragments into the state `target`, durably and under a new version.
/// cost  2 or 3 round trips. Suspends.
void HeldLock::reset_fragments(ChildSet children, const SyncPoint& target) {
  // Heal will rebuild the other fragments without the lost writes, which must not cancel the errors
  // for their writers. Bricks of earlier releases refuse the request, and cancel no error.
  (void)group_.wind_all(answered_ - children, lock_.call,
                        lost_writes::make_final(lock_.inode->gfid()));
  add_dirty(children, {.data = 1, .metadata = 0});
  Dict xdata;
  xdata.set_bytes(keys::roll_back, target.encode());
  xdata.set_uint(keys::new_version, highest_data_version() + group_.random_step());
  group_.log_disk_errors("the rollback", lock_.inode->gfid(), request(children, xdata));
}

}  // namespace ashlar::disperse
