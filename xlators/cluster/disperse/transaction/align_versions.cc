// Recovers objects whose data is on enough bricks, while too few of those agree on the attributes
// or the names. Each repair returns true if it has changed bricks.
#include <fcntl.h>

#include <utility>

#include "core/runtime/invariant.h"
#include "core/runtime/reached.h"
#include "protocol/encoding/big_endian.h"
#include "protocol/keys.h"
#include "xlators/cluster/common/heal/copy_attributes.h"
#include "xlators/cluster/disperse/transaction/held_lock.h"

namespace ashlar::disperse {
namespace {

/// The bricks that had no part in this brick's last change of the metadata version, if it has
/// recorded them. Every other brick was up to date then, and so has whatever was synced.
std::optional<ChildSet> left_behind_by(const Lookup::Reply& reply) {
  const std::optional<std::string_view> bytes = reply.xdata.get_bytes(keys::left_behind_xattr);
  if (!bytes) return std::nullopt;
  return ChildSet::from_bits(static_cast<std::uint32_t>(from_big_endian(*bytes)));
}

Lookup lookup_for_alignment(const InodePtr& inode) {
  Lookup look{.loc = Loc::of(inode), .xdata = cluster::request_attributes()};
  look.xdata.set_int(ashlar::keys::unlinked_lookup, 1);
  look.xdata.set_int(keys::left_behind_xattr, 1);
  return look;
}

Dict leaving_behind(ChildSet bricks) {
  Dict xdata;
  xdata.set_uint(keys::left_behind, bricks.bits());
  return xdata;
}

}  // namespace

/// cost  1 round trip, and those of the repair. Suspends.
bool HeldLock::align_versions() {
  if (is_dir() && !(answered_ & group_.unverified()).empty()) return align_entries();
  const ChildSet known = answered_ - unknown(), intact = sound() & known;
  const ChildSet with_same_data = most_alike(intact, [&](std::size_t child) {
    return std::pair(seen_[child].version.data, seen_[child].size);
  });
  if (!group_.is_enough(with_same_data)) return false;
  const Answers<Lookup> found =
      group_.wind_all(known, lock_.call, lookup_for_alignment(lock_.inode));
  if (succeeded(found) != known) return false;
  return align_attributes(with_same_data, found);
}

/// Returns bricks that have every synced change which the counter `word` covers, or none if only a
/// brick that is down can tell. The highest version does not prove that: the steps are random, so
/// it can be that of an interrupted change which later ones have passed by.
ChildSet HeldLock::with_every_synced_change(const Answers<Lookup>& found,
                                            std::uint64_t Counters::* word) const {
  const ChildSet known = succeeded(found) - unknown();
  invariant(group_.is_enough(succeeded(found)),
            "the bricks that decide include one of every quorum");
  const auto version = [&](std::size_t child) { return seen_[child].version.*word; };
  if (const ChildSet alike = most_alike(known, version); group_.is_enough(alike)) return alike;
  // A reverted brick may have left bricks behind that have long been healed.
  const ChildSet judges = group_.reverted().contains(known) ? known : known - group_.reverted();
  ChildSet candidates = judges;
  for (const std::size_t child : judges) {
    const std::optional<ChildSet> behind = left_behind_by(**found[child]);
    for (const std::size_t other : behind.value_or(known) & known)
      if (behind ? version(other) != version(child) : version(other) < version(child))
        candidates.remove(other);
  }
  if (candidates.empty() && (answered_ | lacking_) == group_.all()) candidates = judges;
  return with_highest(candidates, version);
}

/// Gives `bricks` the newest attributes, and then the version `common`. They become dirty, so that
/// heal examines the object. cost  2 to 5 round trips. Suspends.
bool HeldLock::give_common_version(ChildSet bricks, const Answers<Lookup>& found, ChildSet sources,
                                   const Counters& common) {
  // A brick with other data has other times.
  sources = group_.most_trusted((sources & bricks).empty() ? sources : sources & bricks);
  const Lookup::Reply& right = **found[sources.front()];
  const ChildSet sinks =
      bricks.where([&](std::size_t child) { return seen_[child].version != common; });
  const auto align = [&](std::size_t sink) -> Result<Xattrop::Reply> {
    const Lookup::Reply& there = **found[sink];
    if (!cluster::have_same_attributes(right, there) || !have_same_status(right, there))
      TRY_VOID(cluster::copy_all_attributes(group_, lock_.call, lock_.inode, right, sink, there));
    const Counters step = common.minus(seen_[sink].version);
    add_dirty(ChildSet::of(sink), {.data = is_dir() && step.data != 0 ? 1U : 0U, .metadata = 1});
    Dict counters;
    counters.set_bytes(keys::version, encode(step));
    return cluster::update_counters(group_, sink, lock_, counters,
                                    leaving_behind(group_.all() - bricks - sources), false);
  };
  const Answers<Xattrop> answers = group_.ask_all<Xattrop>(sinks, align);
  group_.log_disk_errors("copying the attributes", lock_.inode->gfid(), answers);
  return !succeeded(answers).empty();
}

/// Each brick has all attributes, so one up-to-date brick can restore them on `with_same_data`.
bool HeldLock::align_attributes(ChildSet with_same_data, const Answers<Lookup>& found) {
  ChildSet sources = with_every_synced_change(found, &Counters::metadata);
  const auto is_like_first = [&](std::size_t child) {
    const Lookup::Reply& first = **found[with_same_data.front()];
    return cluster::have_same_attributes(first, **found[child]) &&
           have_same_status(first, **found[child]);
  };
  // Syncs alone, with each brick down in turn, leave nothing to decide.
  if (sources.empty() && most_alike(with_same_data, is_like_first) == with_same_data)
    sources = ChildSet::of(with_same_data.front());
  if (sources.empty()) return false;
  reached("disperse: fragments that lack only attributes get them before the file is used");
  return give_common_version(with_same_data, found, sources,
                             {.data = seen_[with_same_data.front()].version.data,
                              .metadata = seen_[sources.front()].version.metadata});
}

/// The bricks on which the directory has no version although their disks were not replaced: heal
/// has just created it, or they have lost the first change of the root. A reverted brick may have
/// lost any number of synced changes, so its root proves nothing.
ChildSet HeldLock::with_empty_directory() const {
  ChildSet bricks = without_earlier_state();
  for (const std::size_t child : (answered_ & group_.unverified()) - group_.reverted())
    if (seen_[child].version.is_zero() && !seen_[child].is_unfilled()) bricks.add(child);
  return bricks;
}

/// The bricks that lack only unsynced changes of `newest`, as far as the counter `word` shows.
ChildSet HeldLock::with_synced_entries(const Answers<Lookup>& found, ChildSet newest,
                                       std::uint64_t Counters::* word) const {
  const ChildSet known = answered_ - unknown();
  std::optional<ChildSet> behind;
  for (const std::size_t child : newest)
    if (const auto recorded = left_behind_by(**found[child]))
      behind = behind.value_or(ChildSet()) | *recorded;
  if (behind) {
    // This includes a target that has lost the whole directory.
    const ChildSet targets = succeeded(found) - *behind;
    if (targets != newest)
      reached("disperse: bricks that have lost only unsynced names are up to date");
    return targets | newest;
  }
  // Without that record, the bricks with higher versions must be too few to have been a quorum.
  ChildSet current = newest;
  for (const std::size_t child : known) {
    ChildSet ahead = unknown() - with_empty_directory();
    for (const std::size_t other : known)
      if (seen_[other].version.*word > seen_[child].version.*word) ahead.add(other);
    if (!group_.is_enough(ahead)) current.add(child);
  }
  return current;
}

/// The mark is synced, because later records of other bricks say that these have taken part.
/// cost  0 or 2 round trips. Suspends.
bool HeldLock::mark_outdated(ChildSet bricks) {
  if (bricks.empty()) return true;
  reached("disperse: a directory takes part before it has all synced names");
  const Fsyncdir sync{.fd = Fd::anonymous(lock_.inode, O_RDONLY | O_DIRECTORY)};
  const auto mark = [&](std::size_t child) -> Result<Fsyncdir::Reply> {
    Dict counters;
    counters.set_bytes(keys::dirty, encode(Counters{.data = outdated_bit}));
    if (!seen_[child].is_outdated())
      TRY_VOID(cluster::update_counters(group_, child, lock_, counters, {}, false));
    return group_.wind(child, lock_.call, sync);
  };
  const Answers<Fsyncdir> answers = group_.ask_all<Fsyncdir>(bricks, mark);
  group_.log_disk_errors("marking the directory", lock_.inode->gfid(), answers);
  return succeeded(answers) == bricks;
}

/// Gives the newest version of a directory to the bricks that have lost only unsynced changes. If
/// these are too few, the stale bricks get it too, with `outdated_bit`. Heal repairs the names.
/// cost  2 to 7 round trips. Suspends.
bool HeldLock::align_entries() {
  const ChildSet pool = (answered_ - unknown()) | with_empty_directory();
  if (!group_.is_enough(pool)) return false;
  const Answers<Lookup> found =
      group_.wind_all(pool, lock_.call, lookup_for_alignment(lock_.inode));
  if (succeeded(found) != pool) return false;
  const ChildSet with_names = with_every_synced_change(found, &Counters::data);
  const ChildSet with_attributes = with_every_synced_change(found, &Counters::metadata);
  if (with_names.empty() || with_attributes.empty()) return false;
  // A brick that misses a sync falls behind only in the metadata version, and can then lose names.
  const ChildSet unsynced = pool - with_synced_entries(found, with_attributes, &Counters::metadata);
  const ChildSet current =
      with_synced_entries(found, with_names, &Counters::data) - (unsynced & group_.unverified());
  const ChildSet chosen = group_.is_enough(current) ? current : pool;
  return mark_outdated(chosen - current) &&
         give_common_version(chosen, found, with_attributes,
                             {.data = seen_[with_names.front()].version.data,
                              .metadata = seen_[with_attributes.front()].version.metadata});
}

}  // namespace ashlar::disperse
