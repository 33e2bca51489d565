// Recovers objects on which too few bricks agree after a power loss or a failed sync. Each repair
// returns true if it has changed bricks, which must then be examined again.
#include <set>
#include <tuple>

#include "core/reached.h"
#include "xlators/cluster/common/heal/copy_attributes.h"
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

ChildSet HeldLock::able_to_reach(const SyncPoint& point) const {
  ChildSet children;
  for (const std::size_t child : answered_ - unknown()) {
    const Fragment& one = fragments_[child];
    const bool is_there =
        one.is_sound() && point == point_of(seen_[child].version.data, seen_[child].size);
    if (point.size == 0 || is_there || one.durable == point || one.base == point)
      children.add(child);
  }
  return children;
}

/// The newest state that enough bricks can reach. Empty if that could undo an acknowledged sync, or
/// writes that bricks which are down may still complete.
std::optional<SyncPoint> HeldLock::choose_rollback() const {
  const ChildSet known = answered_ - unknown(), down = group_.all() - answered_ - lacking_;
  const auto claim = [&](std::size_t child) {
    return point_of(seen_[child].version.data, seen_[child].size);
  };
  std::set<SyncPoint, std::greater<>> points;
  ChildSet unharmed, ahead = unknown() - without_earlier_state();
  for (const std::size_t child : known) {
    const Fragment& one = fragments_[child];
    for (const std::optional<SyncPoint>& point : {one.durable, one.base})
      if (point) points.insert(*point);
    if (one.is_sound() && !one.durable) points.insert(claim(child));
    if (one.is_sound() && !one.is_unverified) unharmed.add(child);
    // Damage that no lost write explains may hide any state.
    const bool has_way_back = one.base && (one.is_suspect || one.has_failed);
    if (!one.is_sound() && !has_way_back) ahead.add(child);
  }
  if (!down.empty() && group_.is_enough(most_alike(unharmed, claim) | down)) {
    reached("disperse: a rollback waits for bricks that could complete the verified fragments");
    return std::nullopt;
  }
  if (group_.is_enough(ahead)) return std::nullopt;
  for (const SyncPoint& point : points) {
    if (group_.is_enough(able_to_reach(point))) return point;
    bool was_synced = false;
    for (const std::size_t child : known) {
      const Fragment& one = fragments_[child];
      // A rollback that too few bricks have completed is repeated, which discards nothing.
      if ((one.durable != point || one.is_rolled_back) && one.base != point) continue;
      ahead.add(child);
      was_synced = true;
    }
    if (was_synced && group_.is_enough(ahead)) break;
  }
  return std::nullopt;
}

/// cost  1 round trip, in which each brick syncs three times. Suspends.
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
  reached("disperse: a file is rolled back to its last synced state");
  group_.log().warning(
      "<gfid:{}>: too many bricks have lost unsynced writes; the file is rolled back to its last "
      "synced state, of {} bytes",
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
/// cost  1 or 2 round trips. Suspends.
void HeldLock::reset_fragments(ChildSet children, const SyncPoint& target) {
  // Heal will rebuild the other fragments without the lost writes, which must not cancel the errors
  // for their writers. Bricks of earlier releases refuse the request, and cancel no error.
  (void)group_.wind_all(answered_ - children, lock_.call,
                        lost_writes::make_final(lock_.inode->gfid()));
  Dict xdata;
  xdata.set_bytes(keys::roll_back, target.encode());
  xdata.set_uint(keys::new_version, highest_data_version() + group_.random_step());
  group_.log_disk_errors("the rollback", lock_.inode->gfid(),
                         request(children, xdata, {.data = 1}));
}

// --- Versions of attributes and names -----------------------------------------------------------

/// The intact bricks that agree on the data of a regular file, or all intact bricks of another
/// object.
ChildSet HeldLock::with_common_data() const {
  const ChildSet intact = sound() - unknown();
  if (lock_.inode->type() != S_IFREG) return intact;
  return most_alike(intact, [&](std::size_t child) {
    return std::pair(seen_[child].version.data, seen_[child].size);
  });
}

/// The bricks that agree on the metadata version, including those with a damaged fragment.
ChildSet HeldLock::with_common_attributes() const {
  return most_alike(answered_ - unknown(),
                    [&](std::size_t child) { return seen_[child].version.metadata; });
}

/// Handles a file whose data is on enough bricks and whose attributes are on enough bricks, while
/// too few have both. The bricks that lack only the attributes get them, and then their version.
/// cost  3 to 5 round trips. Suspends.
bool HeldLock::complete_attributes() {
  if (lock_.inode->type() != S_IFREG) return false;
  const ChildSet pool = with_common_data(), current = with_common_attributes();
  if (!group_.is_enough(pool) || !group_.is_enough(current)) return false;
  // Both sets are majorities, so they share a brick.
  const ChildSet verified = (pool & current) - group_.unverified();
  const std::size_t source = (verified.empty() ? pool & current : verified).front();
  const Answers<Lookup> found =
      group_.wind_all(pool, lock_.call,
                      Lookup{.loc = Loc::of(lock_.inode), .xdata = cluster::request_attributes()});
  if (!*found[source]) return false;
  reached("disperse: fragments that lack only attributes get them before the file is used");
  const auto answers = group_.ask_all<Xattrop>(
      succeeded(found) - current, [&](std::size_t sink) -> Result<Xattrop::Reply> {
        TRY_VOID(cluster::copy_all_attributes(group_, lock_.call, lock_.inode, **found[source],
                                              sink, **found[sink]));
        return copy_version(source, sink);
      });
  group_.log_disk_errors("copying the attributes", lock_.inode->gfid(), answers);
  return !succeeded(answers).empty();
}

/// Also marks the sink dirty, so that heal examines the object. cost  1 round trip. Suspends.
Result<Xattrop::Reply> HeldLock::copy_version(std::size_t source, std::size_t sink) {
  Dict counters;
  counters.set_bytes(keys::version, encode(seen_[source].version.minus(seen_[sink].version)));
  counters.set_bytes(keys::dirty, encode(Counters{.data = 0, .metadata = 1}));
  return *std::move(xattrop(ChildSet::of(sink), counters, {})[sink]);
}

/// Handles bricks that are behind only because they have missed a sync. Enough bricks are a
/// majority, so one of them has each acknowledged change. If they are equal, all of them have it.
/// cost  0 to 2 round trips. Suspends.
bool HeldLock::readmit_equal_attributes() {
  const ChildSet pool =
      most_alike(with_common_data(), [&](std::size_t child) { return seen_[child].version.data; });
  if (!group_.is_enough(pool)) return false;
  Lookup look{.loc = Loc::of(lock_.inode), .xdata = cluster::request_attributes()};
  look.xdata.set_int(ashlar::keys::unlinked_lookup, 1);
  const Answers<Lookup> found = group_.wind_all(pool, lock_.call, look);
  if (succeeded(found) != pool) return false;
  std::size_t newest = pool.front();
  for (const std::size_t child : pool) {
    if (!cluster::have_same_attributes(**found[newest], **found[child]) ||
        !have_same_status(**found[newest], **found[child]))
      return false;
    if (seen_[child].version.metadata > seen_[newest].version.metadata) newest = child;
  }
  const auto answers = group_.ask_all<Xattrop>(
      pool - ChildSet::of(newest), [&](std::size_t sink) { return copy_version(newest, sink); });
  group_.log_disk_errors("raising the version", lock_.inode->gfid(), answers);
  return !succeeded(answers).empty();
}

/// Handles bricks that lost an unsynced version bump, and those that a rollback has given the same
/// data although their attributes differ. The newest bricks, as many as are needed, get a common
/// version, and heal then repairs their entries and attributes.
/// cost  1 round trip. Suspends.
bool HeldLock::align_versions() {
  const ChildSet pool = with_common_data();
  bool is_explained = !(pool & group_.unverified()).empty();
  // The bricks that have lost changes may be those whose fragments are damaged.
  is_explained |=
      !damaged_.empty() && answered_ == group_.all() && !group_.is_enough(with_common_attributes());
  for (const std::size_t child : pool) is_explained |= fragments_[child].is_rolled_back;
  if (!group_.is_enough(pool) || !is_explained) return false;
  const auto rank = [&](std::size_t child) {
    return std::pair(seen_[child].version.metadata, seen_[child].version.data);
  };
  ChildSet chosen, ahead;
  Counters common;
  while (!group_.is_enough(chosen)) {
    ahead = chosen;
    std::pair<std::uint64_t, std::uint64_t> highest;
    for (const std::size_t child : pool - ahead) highest = std::max(highest, rank(child));
    for (const std::size_t child : pool - ahead)
      if (rank(child) == highest) chosen.add(child);
    common.metadata = std::max(common.metadata, highest.first);
    common.data = std::max(common.data, highest.second);
  }
  // The higher version may have been synced, and then the others are truly behind. A brick that
  // is being healed has no part in that, because enough others agreed when its heal began.
  if (group_.is_enough(ahead | (unknown() - without_earlier_state() - healing_))) return false;
  common.metadata += group_.random_step();
  if (is_dir()) common.data += group_.random_step();
  parallel(chosen, [&](std::size_t child) {
    Dict counters;
    counters.set_bytes(keys::version, encode(common.minus(seen_[child].version)));
    counters.set_bytes(keys::dirty, encode(Counters{.data = is_dir() ? 1u : 0u, .metadata = 1}));
    return xattrop(ChildSet::of(child), counters, {}).size();
  });
  return true;
}

}  // namespace ashlar::disperse
