// Resolves entries left by an interrupted operation: matching replicas decide whether to roll
// forward or back. Only a change without records (features/name-records) leaves such entries.
#include "core/reached.h"
#include "protocol/fops/gone.h"
#include "xlators/cluster/common/identity.h"
#include "xlators/cluster/common/listing.h"
#include "xlators/cluster/replicate/heal/healer.h"

namespace ashlar::replicate {
namespace {

/// The object that the name leads to on the child; null if there is none.
Identity object_on(const ReplicaStates& seen, std::size_t child) {
  return seen[child] ? identity_of(seen[child]->stat) : Identity{};
}

}  // namespace

/// The children that may have carried out an interrupted change.
ChildSet Healer::in_doubt(const Inspection& found, const Inspection& directory) {
  ChildSet doubting;
  const ChildSet new_ones = accused(directory.witnesses, ChangeType::data);
  for (const std::size_t child : directory.present) {
    const Witness& witness = *directory.witnesses[child];
    const bool is_whole =
        !new_ones.contains(child) && witness.pending[child][ChangeType::entry] == 0;
    // A directory that heal is still filling may lack any name, but a name that it has counts.
    if (!is_whole && !found.seen[child]) continue;
    // An interrupted creation leaves an object without a gfid.
    const bool is_made = !found.seen[child] || !found.seen[child]->stat.gfid.is_null();
    if (witness.dirty[ChangeType::entry] != 0 && is_made) doubting.add(child);
  }
  return doubting;
}

/// Returns the children that carried out an interrupted change alike, if they are so many that one
/// of them has each acknowledged change. That change stays, even if they are stale for other names
/// of the directory. Otherwise this directory's sources could undo one name of a rename, and the
/// other directory's sources the other name. A name that they lack is removed only if they have its
/// object under another name. While children are down, see first_present().
/// cost  0, or 3 round trips for each child that lacks the name. Suspends.
Result<ChildSet> Healer::carried_out_by_most(Call& call, const Inspection& found,
                                             const Inspection& directory, ChildSet sources) {
  if (directory.present != group_.all()) return first_present(call, found, directory);
  const ChildSet doubting = in_doubt(found, directory);
  const auto object_of = [&](std::size_t child) { return object_on(found.seen, child); };
  ChildSet most = most_alike(doubting, object_of);
  if (!group_.quorum().may_heal(most))
    most = doubting.empty() ? ChildSet() : decisive(found, directory);
  if (most.empty()) return most;
  if (found.seen[most.front()]) {
    if (most_alike(group_.all(), object_of) != group_.all())
      reached("replicate heal: a majority's new name stays");
    return most;
  }
  const ChildSet having = sources & found.with_gfid();
  if (having.empty()) return ChildSet();
  const InodePtr object = group_.inodes().intern(found.seen[having.front()]->stat);
  for (const std::size_t child : most) {
    TRY(const bool is_named, anonymous_.has_name(call, child, object));
    if (!is_named) return ChildSet();
  }
  reached("replicate heal: a majority's rename removes the old name");
  return most;
}

/// Returns the children that have a directory which `authorities` can have lost only through an
/// interrupted change. With the children that are down they are so many that no removal was
/// acknowledged, and clients may have filled the directory since. Empty if there is no such
/// directory.
/// cost  0, or 3 round trips for each authority. Suspends.
Result<ChildSet> Healer::keep_directory(Call& call, const Inspection& found,
                                        const Inspection& directory, ChildSet authorities) {
  const ChildSet having = succeeded(found.answers);
  if (having.empty() || !(having & authorities).empty()) return ChildSet();
  if (!in_doubt(found, directory).contains(authorities)) return ChildSet();
  const ChildSet alike =
      most_alike(having, [&](std::size_t child) { return object_on(found.seen, child); });
  const Iatt& stat = found.seen[alike.front()]->stat;
  const ChildSet down = group_.all() - directory.present;
  if (!stat.is_dir() || stat.gfid.is_null() || !group_.quorum().may_heal(alike | down))
    return ChildSet();
  for (const std::size_t child : authorities) {
    TRY(const bool is_named, anonymous_.has_name(call, child, group_.inodes().intern(stat)));
    if (is_named) return ChildSet();
  }
  if (group_.quorum().may_heal(alike))
    reached("replicate heal: a majority's directory stays although the sources lack it");
  else
    reached("replicate heal: a directory that a dirty source lacks waits for all bricks");
  return alike;
}

/// Returns the children on which an interrupted change removed or replaced a file, if every
/// remaining replica is blamed. Only the removed replica could show which blame is left over, and a
/// restored file might lack an acknowledged change, so the removal is completed. This does not
/// apply if those children are blamed for the file, because they may never have had it.
/// cost  0, or 1 round trip. Suspends.
ChildSet Healer::removed_deciding_replica(Call& call, const Inspection& found,
                                          const Inspection& directory, ChildSet sources) {
  const ChildSet having = found.with_gfid();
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
  // A child that has missed the creation of a regular file is blamed for its data too.
  const bool is_regular = found.seen[keepers.front()]->stat.is_regular();
  if (!((is_regular ? old_data : old_data | old_attributes) & removers).empty()) return {};
  const bool has_no_good_data = !old_data.empty() && old_data.contains(keepers - group_.arbiters());
  if (!has_no_good_data && !old_attributes.contains(keepers)) return {};
  const Lookup look{.loc = Loc::of(group_.inodes().intern(found.seen[keepers.front()]->stat))};
  if (without_object(group_.wind_all(removers, call, look)) != removers) return {};
  reached("replicate heal: an interrupted unlink is completed");
  return removers;
}

/// Whether a client has removed a name of a file on a majority, which `having` have missed. That
/// majority can still have the file as an anonymous inode. Heal does not take a majority's last
/// name for a minority's rename, but other implementations do. Such a rename shows in the mdata
/// xattr, as a ctime that only `having` have. A rollback leaves such a ctime too, but also a dirty
/// mark that the others lack. `copies` are the children's answers about the file.
bool Healer::is_removed_by_most(const Inspection& copies, const Inspection& directory,
                                ChildSet having) const {
  if (!copies.is_complete() || copies.seen[having.front()]->stat.is_dir()) return false;
  const auto marks_on = [&](std::size_t child) {
    return copies.witnesses[child]->dirty[ChangeType::metadata];
  };
  ChildSet removers;
  bool is_renamed = (*copies.answers[having.front()])->xdata.contains(keys::mdata);
  for (const std::size_t child : copies.present - having) {
    bool blames_all = true;
    for (const std::size_t other : having) {
      is_renamed = is_renamed && copies.seen[other]->stat.ctime > copies.seen[child]->stat.ctime &&
                   marks_on(other) <= marks_on(child);
      blames_all = blames_all && directory.witnesses[child]->pending[other][ChangeType::entry] != 0;
    }
    if (blames_all) removers.add(child);
  }
  const bool is_majority = removers.size() * 2 > group_.size() ||
                           group_.quorum().is_needed(removers) ||
                           (group_.quorum().is_arbitrated() && !removers.empty());
  if (is_renamed || !is_majority) return false;
  reached("replicate heal: an anonymous inode does not bring a removed name back");
  return true;
}

/// Returns the children whose file keeps this name although an interrupted rename has replaced it
/// on some of `authorities`. They are a quorum and blame those for the file, so clients may have
/// changed it after the rename. Empty if there are none, if they lack a good replica, or if the
/// renamed file could be left without a name although no client has deleted it.
/// cost  0, or up to 7 round trips for each child. Suspends.
Result<ChildSet> Healer::with_changed_file(Call& call, const Inspection& found,
                                           const Inspection& directory, ChildSet authorities) {
  const ChildSet having = found.with_gfid();
  const ChildSet keepers =
      most_alike(having, [&](std::size_t child) { return object_on(found.seen, child); });
  const ChildSet renamers = (authorities & having) - keepers;
  if (directory.present != group_.all() || renamers.empty() ||
      !group_.quorum().is_needed(keepers) || found.seen[keepers.front()]->stat.is_dir() ||
      !in_doubt(found, directory).contains(renamers))
    return ChildSet();
  Witnesses witnesses(group_.size());
  for (const std::size_t child : keepers) witnesses[child] = found.witnesses[child];
  const ChildSet old_data = accused(witnesses, ChangeType::data);
  const ChildSet old_attributes = accused(witnesses, ChangeType::metadata);
  if (!(old_data | old_attributes).contains(renamers) ||
      old_data.contains(keepers - group_.arbiters()) || old_attributes.contains(keepers))
    return ChildSet();
  for (const std::size_t child : renamers) {
    const InodePtr renamed = group_.inodes().intern(found.seen[child]->stat);
    if (renamed->is_dir()) return ChildSet();
    TRY(const std::size_t names, anonymous_.count_names(call, child, renamed));
    if (names > 1) continue;
    // remove_unless_last() keeps the keepers' name while the others have an anonymous inode.
    if (!anonymous_.are_used()) return ChildSet();
    ChildSet nameless;
    for (const std::size_t keeper : keepers) {
      TRY(const bool is_named, anonymous_.has_name(call, keeper, renamed));
      if (is_named) continue;
      TRY(const auto kept, unless_gone(group_.wind(keeper, call, Lookup{.loc = Loc::of(renamed)})));
      if (!kept || !found.witnesses[child]->pending[keeper].is_zero()) return ChildSet();
      nameless.add(keeper);
    }
    // A good replica without a name on a source shows that a client has deleted the file. On a
    // stale child, heal may have removed an earlier name.
    if (!nameless.empty() && (nameless & authorities).empty()) return ChildSet();
  }
  reached("replicate heal: a minority's rename is undone because the replaced file has changed");
  return keepers;
}

/// Returns a source on which an interrupted rename has replaced the file that `keepers` have under
/// this name. The heal of the old name may remove that name on the other children, so the file
/// would lose both names if the rename were undone here. A source has every acknowledged change,
/// which makes its outcome a valid one.
/// cost  0, or up to 8 round trips for each source with another file. Suspends.
Result<std::optional<std::size_t>> Healer::with_renamed_file(Call& call, const Inspection& found,
                                                             const Inspection& directory,
                                                             ChildSet sources, ChildSet keepers) {
  const Iatt& replaced = found.seen[keepers.front()]->stat;
  if (directory.present != group_.all() || replaced.is_dir()) return std::nullopt;
  const auto is_on_any = [&](ChildSet children, const Iatt& stat) -> Result<bool> {
    const Lookup look{.loc = Loc::of(group_.inodes().intern(stat))};
    for (const std::size_t child : children) {
      TRY(const auto there, unless_gone(group_.wind(child, call, look)));
      if (there) return true;
    }
    return false;
  };
  const auto names_of = [&](std::size_t child, const Iatt& stat) {
    return anonymous_.count_names(call, child, group_.inodes().intern(stat));
  };
  for (const std::size_t child : (sources & found.with_gfid()) - keepers) {
    const Iatt& renamed = found.seen[child]->stat;
    if (renamed.is_dir() || may_have_missed(child, found, directory, keepers)) continue;
    TRY(const bool is_known, is_on_any(keepers, renamed));
    if (!is_known) continue;
    // If the child has both files, either can be the renamed one. A file's last name then stays.
    TRY(const bool has_both, is_on_any(ChildSet::of(child), replaced));
    if (has_both) {
      TRY(const std::size_t renamed_names, names_of(child, renamed));
      TRY(const std::size_t replaced_names, names_of(keepers.front(), replaced));
      if (renamed_names > 1 || replaced_names < 2) continue;
    }
    reached("replicate heal: a minority's rename that has replaced a file stays");
    return child;
  }
  return std::nullopt;
}

/// Whether the child may have missed an acknowledged creation of the object that `having` have: it
/// is blamed for that object as for a new one, or for the whole directory. Without granular entry
/// heal, a replaced brick is not blamed in the data word, but it blames itself until it is filled.
bool Healer::may_have_missed(std::size_t child, const Inspection& found,
                             const Inspection& directory, ChildSet having) const {
  for (const std::size_t one : having) {
    const Counter& blame = found.seen[one]->witness.pending[child];
    const bool lacks_data = !found.seen[one]->stat.is_regular() || blame[ChangeType::data] != 0;
    if (blame[ChangeType::metadata] != 0 && lacks_data) return true;
  }
  return accused(directory.witnesses, ChangeType::data).contains(child) ||
         (!group_.options().granular_entry_heal &&
          self_accused(directory.witnesses, ChangeType::entry).contains(child));
}

/// Whether the name must be removed because only the arbiter has a complete replica of its file.
/// That is so if a child that lacks the file would have it unless its creation or removal was
/// interrupted. Otherwise the data may have been lost with a disk, and the name stays so that the
/// loss is reported.
/// cost  0, or 1 round trip. Suspends.
bool Healer::is_file_of_arbiter_void(Call& call, const Inspection& found,
                                     const Inspection& directory, ChildSet sources) {
  ChildSet having = succeeded(found.answers);
  const ChildSet arbiter = having & group_.arbiters();
  if (directory.present != group_.all() || arbiter.empty()) return false;
  const Iatt& stat = found.seen[arbiter.front()]->stat;
  if (!stat.is_regular() || stat.gfid.is_null()) return false;
  // A child that has missed changes of the directory may still have an earlier object of the name.
  if (sources.contains(arbiter))
    for (const std::size_t child : having - sources - contesting(directory.witnesses, sources))
      if (found.seen[child]->stat.gfid != stat.gfid) having.remove(child);
  const ChildSet others = group_.all() - having;
  if (others.empty()) return false;
  // While the other brick was down, heal may have created an empty replica from the arbiter's name.
  const ChildSet unfinished = self_accused(found.witnesses, ChangeType::data);
  for (const std::size_t child : having - arbiter) {
    const Iatt& copy = found.seen[child]->stat;
    if (!unfinished.contains(child) || copy.gfid != stat.gfid || copy.size > 0) return false;
  }
  const ChildSet blamed = accused(directory.witnesses, ChangeType::entry);
  bool is_interrupted = (having == arbiter && sources.contains(others)) || !blamed.contains(others);
  // A child that is blamed only for other names counts too. That does not hold after a link or
  // rename, which may have brought the file from a directory that the child had yet to get.
  if (stat.ctime == stat.mtime)
    for (const std::size_t child : others)
      is_interrupted = is_interrupted || !may_have_missed(child, found, directory, having);
  if (!is_interrupted) {
    reached("replicate heal: a file that only the arbiter has keeps its name");
    return false;
  }
  const Lookup look{.loc = Loc::of(group_.inodes().intern(stat))};
  if (without_object(group_.wind_all(others, call, look)) != others) return false;
  if (blamed.contains(others))
    reached("replicate heal: an arbiter's file is removed although the other bricks are blamed");
  else
    reached("replicate heal: an arbiter's file that an unblamed brick lacks is removed");
  return true;
}

/// Returns children that agree and that every quorum needs, such as the first of two. If no child
/// is blamed, they have every acknowledged change, and decide both names of a rename the same way.
/// Empty if there are none.
ChildSet Healer::decisive(const Inspection& found, const Inspection& directory) const {
  const Witnesses& witnesses = directory.witnesses;
  if (!(accused(witnesses, ChangeType::entry) | accused(witnesses, ChangeType::data)).empty())
    return {};
  for (const std::size_t child : directory.present) {
    ChildSet alike;
    for (const std::size_t other : directory.present)
      if (object_on(found.seen, other) == object_on(found.seen, child)) alike.add(other);
    // An interrupted creation leaves an object without a gfid.
    const bool is_made = !found.seen[child] || !found.seen[child]->stat.gfid.is_null();
    if (!is_made || !group_.quorum().breaks_tie(alike)) continue;
    if (alike != directory.present)
      reached("replicate heal: the bricks that every quorum needs decide a name");
    return alike;
  }
  return {};
}

/// If no present child is blamed, each has every acknowledged change, and they differ by an
/// interrupted one. The first child then decides both names of a rename. The others first get its
/// name for the file, and lose theirs only once they have more links than it has. The file thus
/// keeps a name on each child, whichever children fail in between. Empty if the first child cannot
/// decide yet.
/// cost  0, or 3 round trips for each child. Suspends.
Result<ChildSet> Healer::first_present(Call& call, const Inspection& found,
                                       const Inspection& directory) {
  const Witnesses& witnesses = directory.witnesses;
  const ChildSet behind =
      accused(witnesses, ChangeType::entry) | accused(witnesses, ChangeType::data);
  const ChildSet having = succeeded(found.answers);
  if (!(behind & directory.present).empty() || !has_dirty(witnesses, ChangeType::entry) ||
      having.empty())
    return ChildSet();
  const Identity wanted = object_on(found.seen, having.front());
  for (const std::size_t child : having)
    if (object_on(found.seen, child) != wanted) return ChildSet();
  const std::size_t first = directory.present.front();
  if (!wanted.gfid.is_null() && found.seen[first] && having != directory.present)
    reached("replicate heal: the first present brick's new name stays");
  if (wanted.gfid.is_null() || found.seen[first])
    return wanted.gfid.is_null() ? ChildSet() : ChildSet::of(first);
  const InodePtr object = group_.inodes().intern(found.seen[having.front()]->stat);
  TRY(const std::size_t names, anonymous_.count_names(call, first, object));
  if (names == 0) return ChildSet();
  for (const std::size_t child : having) {
    TRY(const std::size_t own_names, anonymous_.count_names(call, child, object));
    if (own_names <= names) return ChildSet();
  }
  reached("replicate heal: the first present brick's rename removes the old name");
  return ChildSet::of(first);
}

/// Whether, counting the children that are down, a majority may have carried out an interrupted
/// change that `right` lack. The name must then wait for them, or a renamed file could lose both
/// names.
/// cost  0; if a child in doubt differs up to 7 round trips. Suspends.
Result<bool> Healer::may_be_carried_out(Call& call, const Loc& place, const Inspection& found,
                                        const Inspection& directory, ChildSet right) {
  const Identity wanted = right.empty() ? Identity{} : object_on(found.seen, right.front());
  const ChildSet doubting = in_doubt(found, directory);
  for (const std::size_t child : doubting) {
    const Identity here = object_on(found.seen, child);
    ChildSet alike = group_.all() - directory.present;
    for (const std::size_t other : doubting)
      if (object_on(found.seen, other) == here) alike.add(other);
    if (here == wanted || !group_.quorum().may_heal(alike) ||
        !is_name_indexed(call, child, place).value_or(true))
      continue;
    if (!here.gfid.is_null()) {
      reached("replicate heal: a new name waits for a brick that may have carried out the change");
      return true;
    }
    const InodePtr object = group_.inodes().intern(found.seen[right.front()]->stat);
    TRY(const bool is_named, anonymous_.has_name(call, child, object));
    if (is_named) {
      reached("replicate heal: an old name waits for a brick that may have carried out the rename");
      return true;
    }
  }
  return false;
}

/// Whether the child's index of changed names lists the name.
/// cost  3 round trips. Suspends.
Result<bool> Healer::is_name_indexed(Call& call, std::size_t child, const Loc& place) {
  if (!group_.options().granular_entry_heal) return true;
  TRY(const InodePtr index, changed_names(call, place.parent, child));
  if (!index) return false;
  TRY(const auto entry,
      unless_gone(group_.wind(child, call, Lookup{.loc = Loc::of(index, place.name)})));
  return entry.has_value();
}

/// Sources that do not blame each other have different objects only after an interrupted,
/// unacknowledged change. Either outcome is valid, and the majority decides. Returns nothing
/// without a majority, and for directories, whose contents would be lost.
std::optional<std::size_t> Healer::majority_object(const Inspection& found,
                                                   ChildSet sources) const {
  const ChildSet having = succeeded(found.answers);
  for (const std::size_t child : sources& having) {
    std::size_t alike = 0;
    for (const std::size_t other : having) {
      if (found.seen[other]->stat.is_dir()) return std::nullopt;
      alike += object_on(found.seen, other) == object_on(found.seen, child);
    }
    if (alike * 2 <= group_.size() || group_.arbiters().contains(child)) continue;
    reached("replicate heal: the majority's file stays under a name with different files");
    return child;
  }
  return std::nullopt;
}

/// Returns the children with an empty directory from an interrupted mkdir, which too few have for
/// it to have been acknowledged. Another change of the name may have reached other bricks, and
/// nothing is lost if that one wins. All children must be up.
/// cost  0, or 2 round trips for each such child. Suspends.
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

/// As majority_object(), without a majority. A rename to this name was interrupted while a child
/// was down, and each source has either the renamed or the replaced file. The file without another
/// name wins, and the other survives under its other name. Returns nothing unless exactly one file
/// has no other name.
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

/// As rename_survivor(), if no file has a better claim to the name, for example because a second
/// interrupted change has removed the renamed file's old name. Sources that no child blames have
/// every acknowledged change, so the first one's file stays. Returns nothing without signs of an
/// interrupted change of this name, and while the heal of another name can still decide.
/// cost  up to 6 round trips for each source. Suspends.
Result<std::optional<std::size_t>> Healer::first_in_doubt(Call& call, const Loc& place,
                                                          const Inspection& found,
                                                          const Inspection& directory,
                                                          ChildSet sources) {
  const Witnesses& witnesses = directory.witnesses;
  const ChildSet having = (sources & found.with_gfid()) - group_.arbiters();
  const ChildSet behind =
      accused(witnesses, ChangeType::entry) | accused(witnesses, ChangeType::data);
  if (directory.present != group_.all() || having.empty() || !(having & behind).empty() ||
      !in_doubt(found, directory).contains(having) || has_dirty(witnesses, ChangeType::data) ||
      has_fault(witnesses, ChangeType::entry))
    return std::nullopt;
  for (const std::size_t child : having) {
    const Iatt& stat = found.seen[child]->stat;
    // A child that is a quorum by itself may have acknowledged its file alone.
    if (stat.is_dir() || group_.quorum().is_met(ChildSet::of(child)) ||
        !is_name_indexed(call, child, place).value_or(false))
      return std::nullopt;
    for (const std::size_t other : having) {
      if (stat.nlink != 1 || found.seen[other]->stat.gfid == stat.gfid) continue;
      TRY(const bool is_named, anonymous_.has_name(call, other, group_.inodes().intern(stat)));
      if (is_named) return std::nullopt;
    }
  }
  reached("replicate heal: the first source's file stays after interrupted changes of a name");
  return having.front();
}

}  // namespace ashlar::replicate
