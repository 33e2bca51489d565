// Recovers objects whose data is on enough bricks, while too few of those agree on the attributes
// or the names. Each repair returns true if it has changed bricks.
#include <utility>

#include "core/invariant.h"
#include "core/reached.h"
#include "protocol/disperse/left_behind.h"
#include "protocol/encoding/big_endian.h"
#include "xlators/cluster/common/heal/copy_attributes.h"
#include "xlators/cluster/disperse/transaction/held_lock.h"

namespace ashlar::disperse {
namespace {

/// The bricks that had no part in this brick's last change of the metadata version; empty if that
/// is unknown. Every other brick was up to date then, and so has whatever was synced.
ChildSet left_behind_by(const Lookup::Reply& reply) {
  const std::string_view bytes = reply.xdata.get_bytes(keys::left_behind_xattr).value_or("");
  return ChildSet::from_bits(static_cast<std::uint32_t>(from_big_endian(bytes)));
}

Dict leaving_behind(ChildSet bricks) {
  Dict xdata;
  xdata.set_uint(keys::left_behind, bricks.bits());
  return xdata;
}

}  // namespace

/// cost  1 round trip, and those of the repair. Suspends.
bool HeldLock::align_versions() {
  const ChildSet known = answered_ - unknown(), intact = sound() & known;
  const ChildSet with_same_data = most_alike(intact, [&](std::size_t child) {
    return std::pair(seen_[child].version.data, seen_[child].size);
  });
  if (!group_.is_enough(lock_.inode->type() == S_IFREG ? with_same_data : intact)) return false;
  Lookup look{.loc = Loc::of(lock_.inode), .xdata = cluster::request_attributes()};
  look.xdata.set_int(ashlar::keys::unlinked_lookup, 1);
  look.xdata.set_int(keys::left_behind_xattr, 1);
  const Answers<Lookup> found = group_.wind_all(known, lock_.call, look);
  if (succeeded(found) != known) return false;
  return group_.is_enough(with_same_data) ? align_attributes(with_same_data, found)
                                          : align_entries(intact, found);
}

/// Returns bricks that have every synced change which the counter `word` covers, or none if only a
/// brick that is down can tell. The highest version does not prove that: the steps are random, so
/// it can be that of an interrupted change which later ones have passed by.
ChildSet HeldLock::with_every_synced_change(const Answers<Lookup>& found,
                                            std::uint64_t Counters::* word) const {
  const ChildSet known = succeeded(found);
  invariant(group_.is_enough(known), "the bricks that decide include one of every quorum");
  const auto version = [&](std::size_t child) { return seen_[child].version.*word; };
  if (const ChildSet alike = most_alike(known, version); group_.is_enough(alike)) return alike;
  ChildSet candidates = known;
  for (const std::size_t child : known) {
    const ChildSet behind = left_behind_by(**found[child]);
    for (const std::size_t other : behind.empty() ? known : behind& known)
      if (behind.empty() ? version(other) < version(child) : version(other) != version(child))
        candidates.remove(other);
  }
  if (candidates.empty() && (answered_ | lacking_) == group_.all()) candidates = known;
  ChildSet newest;
  for (const std::size_t child : candidates) {
    if (!newest.empty() && version(child) > version(newest.front())) newest = {};
    if (newest.empty() || version(child) == version(newest.front())) newest.add(child);
  }
  return newest;
}

/// Gives `bricks` the newest attributes, and then the version `common`. They become dirty, so that
/// heal examines the object. cost  1 to 4 round trips. Suspends.
bool HeldLock::give_common_version(ChildSet bricks, const Answers<Lookup>& found, ChildSet sources,
                                   const Counters& common) {
  // A brick with other data has other times.
  for (const ChildSet better : {bricks, group_.all() - group_.unverified()})
    if (!(sources & better).empty()) sources &= better;
  const Lookup::Reply& right = **found[sources.front()];
  ChildSet sinks;
  for (const std::size_t child : bricks)
    if (seen_[child].version != common) sinks.add(child);
  const auto align = [&](std::size_t sink) -> Result<Xattrop::Reply> {
    const Lookup::Reply& there = **found[sink];
    if (!cluster::have_same_attributes(right, there) || !have_same_status(right, there))
      TRY_VOID(cluster::copy_all_attributes(group_, lock_.call, lock_.inode, right, sink, there));
    const Counters step = common.minus(seen_[sink].version);
    Dict counters;
    counters.set_bytes(keys::version, encode(step));
    counters.set_bytes(
        keys::dirty, encode(Counters{.data = is_dir() && step.data != 0 ? 1U : 0U, .metadata = 1}));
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

/// The bricks of `intact` that have every synced change of the entries, although they differ in
/// their versions. A brick that was down while a name was synced is not among them.
ChildSet HeldLock::with_synced_entries(ChildSet intact, const Answers<Lookup>& found) const {
  const ChildSet newest = with_every_synced_change(found, &Counters::data);
  ChildSet behind;
  for (const std::size_t child : newest) behind |= left_behind_by(**found[child]);
  if (!behind.empty() && group_.is_enough(intact - behind)) {
    reached("disperse: bricks that have lost only unsynced names are up to date");
    return intact - behind;
  }
  // Without that record, the bricks with higher versions must be too few to have been a quorum.
  const auto rank = [&](std::size_t child) {
    return std::pair(seen_[child].version.metadata, seen_[child].version.data);
  };
  ChildSet chosen, ahead;
  while (!group_.is_enough(chosen)) {
    ahead = chosen;
    std::pair<std::uint64_t, std::uint64_t> highest;
    for (const std::size_t child : intact - ahead) highest = std::max(highest, rank(child));
    for (const std::size_t child : intact - ahead)
      if (rank(child) == highest) chosen.add(child);
  }
  return group_.is_enough(ahead | (unknown() - without_earlier_state())) ? ChildSet() : chosen;
}

/// Handles bricks that have lost an unsynced change of the version. They get a common version, and
/// heal then repairs their entries.
bool HeldLock::align_entries(ChildSet intact, const Answers<Lookup>& found) {
  if ((intact & group_.unverified()).empty()) return false;
  const ChildSet chosen = with_synced_entries(intact, found);
  const ChildSet sources = with_every_synced_change(found, &Counters::metadata);
  if (chosen.empty() || sources.empty()) return false;
  Counters common;
  for (const std::size_t child : intact) {
    common.data = std::max(common.data, seen_[child].version.data);
    common.metadata = std::max(common.metadata, seen_[child].version.metadata);
  }
  common.metadata += group_.random_step();
  if (is_dir()) common.data += group_.random_step();
  return give_common_version(chosen, found, sources, common);
}

}  // namespace ashlar::disperse
