// Names that a change in doubt left: whether it is completed or undone, the bricks that are alike tell.
#include "xlators/cluster/common/identity.h"
#include "xlators/cluster/common/listing.h"
#include "xlators/cluster/replicate/heal/healer.h"

namespace ashlar::replicate {
namespace {

/// What the name leads to on the child; null where there is none.
Identity object_on(const ReplicaStates& seen, std::size_t child) {
  return seen[child] ? identity_of(seen[child]->stat) : Identity{};
}

}  // namespace

/// Those that may have carried out a change which was cut short.
ChildSet Healer::in_doubt(const Inspection& found, const Inspection& directory) {
  ChildSet doubting;
  const ChildSet new_ones = accused(directory.witnesses, ChangeType::data);
  for (const std::size_t child : directory.present) {
    const Witness& witness = *directory.witnesses[child];
    const bool is_whole =
        !new_ones.contains(child) && witness.pending[child][ChangeType::entry] == 0;
    // A directory that heal is still filling may lack any name; one that it has tells as much as elsewhere.
    if (!is_whole && !found.seen[child]) continue;
    // A creation that was cut short has no gfid.
    const bool is_made = !found.seen[child] || !found.seen[child]->stat.gfid.is_null();
    if (witness.dirty[ChangeType::entry] != 0 && is_made) doubting.add(child);
  }
  return doubting;
}

/// A change in doubt that so many carried out alike that each answered change is known to one of them: it stays, even
/// where they are behind with other names of the directory. The source alone would undo one name of a rename, and the
/// other directory's sources the other one. A name that they lack goes only where they have its object by another.
/// While others are away, one may stand for most, see first_present(). Empty: there is no such change.
/// cost  none, or 3 round trips for each child that lacks the name. Suspends.
ChildSet Healer::carried_out_by_most(Call& call, const Inspection& found,
                                     const Inspection& directory, ChildSet sources) {
  if (directory.present != group_.all()) return first_present(call, found, directory);
  const ChildSet doubting = in_doubt(found, directory);
  ChildSet most =
      most_alike(doubting, [&](std::size_t child) { return object_on(found.seen, child); });
  if (!group_.quorum().may_heal(most))
    most = doubting.empty() ? ChildSet() : decisive(found, directory);
  if (most.empty() || found.seen[most.front()]) return most;
  const ChildSet having = sources & succeeded(found.answers);
  if (having.empty()) return {};
  const InodePtr object = group_.inodes().intern(found.seen[having.front()]->stat);
  for (const std::size_t child : most)
    if (!anonymous_.has_name(call, child, object)) return {};
  return most;
}

/// Those that have a directory which `authorities` may have lost by a change in doubt only: with those that are away they
/// are so many that no removal was answered, and clients may have filled it since. Empty: there is no such directory.
/// cost  none, or 3 round trips for each authority. Suspends.
ChildSet Healer::keep_directory(Call& call, const Inspection& found, const Inspection& directory,
                                ChildSet authorities) {
  const ChildSet having = succeeded(found.answers);
  if (having.empty() || !(having & authorities).empty()) return {};
  if (!in_doubt(found, directory).contains(authorities)) return {};
  const ChildSet alike =
      most_alike(having, [&](std::size_t child) { return object_on(found.seen, child); });
  const Iatt& stat = found.seen[alike.front()]->stat;
  const ChildSet down = group_.all() - directory.present;
  if (!stat.is_dir() || stat.gfid.is_null() || !group_.quorum().may_heal(alike | down)) return {};
  for (const std::size_t child : authorities)
    if (anonymous_.has_name(call, child, group_.inodes().intern(stat))) return {};
  return alike;
}

/// Those that removed or replaced a file by a change in doubt, if each copy that is left is blamed. Which blame is a leftover only they
/// could tell, and the file might come back without a change that was answered: so it goes. Not where they are blamed for the file: they may never
/// have had it. Empty: there are none. cost  none, or 1 round trip. Suspends.
ChildSet Healer::removed_deciding_replica(Call& call, const Inspection& found,
                                          const Inspection& directory, ChildSet sources) {
  const ChildSet having = succeeded(found.answers);
  if (directory.present != group_.all() || having.empty()) return {};
  const ChildSet keepers =
      most_alike(having, [&](std::size_t child) { return object_on(found.seen, child); });
  const ChildSet removers = group_.all() - keepers;
  if (removers.empty() || !(sources & in_doubt(found, directory)).contains(removers)) return {};
  Witnesses witnesses(group_.size());
  for (const std::size_t child : keepers) {
    const Iatt& stat = found.seen[child]->stat;
    if (stat.is_dir() || stat.nlink != 1) return {};
    witnesses[child] = found.witnesses[child];
  }
  const ChildSet old_data = accused(witnesses, ChangeType::data);
  const ChildSet old_attributes = accused(witnesses, ChangeType::metadata);
  if (!((old_data | old_attributes) & removers).empty()) return {};
  const bool has_no_good_data = !old_data.empty() && old_data.contains(keepers - group_.arbiters());
  if (!has_no_good_data && !old_attributes.contains(keepers)) return {};
  const Lookup look{.loc = Loc::of(group_.inodes().intern(found.seen[keepers.front()]->stat))};
  return without_object(group_.wind_all(removers, call, look)) == removers ? removers : ChildSet();
}

/// Children that are alike, and without which nothing is answered: of two, the first. Where nobody is blamed they have
/// every answered change, and decide for both names of a rename alike. Empty: there are none.
ChildSet Healer::decisive(const Inspection& found, const Inspection& directory) const {
  const Witnesses& witnesses = directory.witnesses;
  if (!(accused(witnesses, ChangeType::entry) | accused(witnesses, ChangeType::data)).empty())
    return {};
  for (const std::size_t child : directory.present) {
    ChildSet alike;
    for (const std::size_t other : directory.present)
      if (object_on(found.seen, other) == object_on(found.seen, child)) alike.add(other);
    // A creation that was cut short has no gfid.
    const bool is_made = !found.seen[child] || !found.seen[child]->stat.gfid.is_null();
    if (is_made && group_.quorum().is_needed(alike)) return alike;
  }
  return {};
}

/// Where nobody who is there is blamed, each has every answered change, and they differ by one that was cut short. The first
/// of them decides, for both names of a rename: it gives the others its name of the file, and only then, when they have
/// more names of the file than it has, takes theirs away. So the file keeps a name on each child, whoever comes and goes in
/// between. Empty: it cannot decide, or not yet. cost  none, or 3 round trips for each child. Suspends.
ChildSet Healer::first_present(Call& call, const Inspection& found, const Inspection& directory) {
  const Witnesses& witnesses = directory.witnesses;
  const ChildSet behind =
      accused(witnesses, ChangeType::entry) | accused(witnesses, ChangeType::data);
  const ChildSet having = succeeded(found.answers);
  if (!(behind & directory.present).empty() || !has_dirty(witnesses, ChangeType::entry) ||
      having.empty())
    return {};
  const Identity wanted = object_on(found.seen, having.front());
  for (const std::size_t child : having)
    if (object_on(found.seen, child) != wanted) return {};
  const std::size_t first = directory.present.front();
  if (wanted.gfid.is_null() || found.seen[first])
    return wanted.gfid.is_null() ? ChildSet() : ChildSet::of(first);
  const InodePtr object = group_.inodes().intern(found.seen[having.front()]->stat);
  const std::size_t names = anonymous_.count_names(call, first, object).value_or(0);
  if (names == 0) return {};
  for (const std::size_t child : having)
    if (anonymous_.count_names(call, child, object).value_or(0) <= names) return {};
  return ChildSet::of(first);
}

/// With those that are away, most may have carried out alike a change in doubt that `right` lack: then the name waits for
/// them. Were it decided without them, a file that was renamed could lose both names.
/// cost  none; where a child in doubt differs up to 7 round trips. Suspends
bool Healer::may_be_carried_out(Call& call, const Loc& place, const Inspection& found,
                                const Inspection& directory, ChildSet right) {
  const Identity wanted = right.empty() ? Identity{} : object_on(found.seen, right.front());
  const ChildSet doubting = in_doubt(found, directory);
  for (const std::size_t child : doubting) {
    const Identity here = object_on(found.seen, child);
    ChildSet alike = group_.all() - directory.present;
    for (const std::size_t other : doubting)
      if (object_on(found.seen, other) == here) alike.add(other);
    if (here == wanted || !group_.quorum().may_heal(alike) || !is_name_indexed(call, child, place))
      continue;
    if (!here.gfid.is_null()) return true;
    const InodePtr object = group_.inodes().intern(found.seen[right.front()]->stat);
    if (anonymous_.has_name(call, child, object)) return true;
  }
  return false;
}

/// Whether the child's brick has the name among those that changed. cost  3 round trips. Suspends.
bool Healer::is_name_indexed(Call& call, std::size_t child, const Loc& place) {
  if (!group_.options().granular_entry_heal) return true;
  const Result<InodePtr> index = changed_names(call, place.parent, child);
  if (!index || !*index) return !index;
  return group_.wind(child, call, Lookup{.loc = Loc::of(*index, place.name)}).has_value();
}

/// Sources that do not blame each other have different objects only where a change was cut short
/// that nobody was told of: both ends of it are right, and most bricks say which one it is.
/// Empty: no majority, or directories, which would take along what is in them.
std::optional<std::size_t> Healer::majority_object(const Inspection& found,
                                                   ChildSet sources) const {
  const ChildSet having = succeeded(found.answers);
  for (const std::size_t child : sources& having) {
    std::size_t alike = 0;
    for (const std::size_t other : having) {
      if (found.seen[other]->stat.is_dir()) return std::nullopt;
      alike += object_on(found.seen, other) == object_on(found.seen, child);
    }
    if (alike * 2 > group_.size() && !group_.arbiters().contains(child)) return child;
  }
  return std::nullopt;
}

/// Those with an empty directory that too few have for its mkdir to have been answered, and with a change in doubt: another
/// change of the name may have reached other bricks, and nothing is lost if that one counts. All must be there.
/// cost  none, or 2 round trips for each such child. Suspends.
ChildSet Healer::failed_directories(Call& call, const Inspection& found,
                                    const Inspection& directory) {
  ChildSet failed;
  if (directory.present != group_.all()) return failed;
  const ChildSet having = succeeded(found.answers);
  for (const std::size_t child : having& in_doubt(found, directory)) {
    const Iatt& stat = found.seen[child]->stat;
    ChildSet alike;
    for (const std::size_t other : having)
      if (object_on(found.seen, other) == identity_of(stat)) alike.add(other);
    if (!stat.is_dir() || group_.quorum().is_met(alike)) continue;
    const auto names = names_on(group_, call, group_.inodes().intern(stat), child);
    if (names && names->empty()) failed.add(child);
  }
  return failed;
}

/// As majority_object, where no majority is left: a rename to this name was cut short while somebody was away, and sources have its
/// file or the one that it was to replace. Whichever has another name now lives on by that. Empty: neither has, or both.
std::optional<std::size_t> Healer::rename_survivor(const Inspection& found,
                                                   ChildSet sources) const {
  if (found.present != group_.all()) return std::nullopt;
  std::optional<std::size_t> only_here;
  for (const std::size_t child : (sources & succeeded(found.answers)) - group_.arbiters()) {
    const Iatt& stat = found.seen[child]->stat;
    if (stat.is_dir()) return std::nullopt;
    if (stat.nlink > 1) continue;
    if (only_here && found.seen[*only_here]->stat.gfid != stat.gfid) return std::nullopt;
    only_here = child;
  }
  return only_here;
}

}  // namespace ashlar::replicate
