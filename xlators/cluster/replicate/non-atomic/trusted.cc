// The rules that trust other children than the directory's sources, or wait for absent children.
#include "core/runtime/reached.h"
#include "protocol/fops/gone.h"
#include "xlators/cluster/replicate/non-atomic/interrupted_change.h"

namespace ashlar::replicate {

/// Each rule names the children to trust instead, and a later rule overrules an earlier one.
Result<NameDecision> InterruptedChange::review_trust(const NameDecision& decision) {
  const NameDecision wait{.action = NameDecision::Action::wait};
  const ChildSet sources = state_.sources;
  ChildSet trusted = sources.empty() ? present_ : sources, most;
  if (state_.request.op == HealOp::none) {
    TRY(most, with_changed_file(trusted));
    if (most.empty()) renamers_ = sources;
  }
  if (most.empty()) {
    TRY(most, carried_out_by_most(trusted));
  }
  if (!most.empty()) trusted = most;
  TRY(const ChildSet keepers, keep_directory(trusted));
  if (!keepers.empty()) {
    if (!group_.quorum().may_heal(keepers)) return wait;
    trusted = keepers;
  }
  const ChildSet removers = removed_deciding_replica(sources);
  if (!removers.empty()) trusted = removers;
  TRY(const bool is_void, is_file_of_arbiter_void(sources));
  if (is_void) trusted = present_ - having_;

  if (trusted == sources) rivals_ = state_.with_unique_object;
  const NameDecision revised = trusted == sources ? decision : decide_name(state_, trusted);
  if (are_all_up() || revised.action == NameDecision::Action::wait) return revised;
  if (has_lost_replica(trusted & having_)) return wait;
  if (!most.empty()) return revised;
  TRY(const bool waits, may_be_carried_out(trusted & having_));
  return waits ? wait : revised;
}

/// Returns the children whose file keeps this name although an interrupted rename has replaced it
/// on some of `trusted`. They are a quorum and blame those for the file, so clients may have
/// changed it after the rename. Empty if there are none, if they lack a good replica, or if the
/// renamed file could be left without a name although no client has deleted it.
/// cost  0, or up to 7 round trips for each child. Suspends.
Result<ChildSet> InterruptedChange::with_changed_file(ChildSet trusted) {
  const ChildSet having = found_.with_gfid();
  const ChildSet keepers = most_with_one_object(having);
  const ChildSet renamers = (trusted & having) - keepers;
  if (!are_all_up() || renamers.empty() || !group_.quorum().is_needed(keepers) ||
      stat_on(keepers.front()).is_dir() || !in_doubt().contains(renamers))
    return ChildSet();
  Witnesses witnesses(group_.size());
  for (const std::size_t child : keepers) witnesses[child] = found_.witnesses[child];
  const ChildSet old_data = accused(witnesses, ChangeType::data);
  const ChildSet old_attributes = accused(witnesses, ChangeType::metadata);
  if (!(old_data | old_attributes).contains(renamers) ||
      old_data.contains(keepers - group_.arbiters()) || old_attributes.contains(keepers))
    return ChildSet();
  for (const std::size_t child : renamers) {
    const InodePtr renamed = inode_on(child);
    if (renamed->is_dir()) return ChildSet();
    TRY(const std::size_t names, count_names(child, renamed));
    if (names > 1) continue;
    // keep_last_name() keeps the keepers' name while the others have an anonymous inode.
    if (!anonymous_.are_used()) return ChildSet();
    ChildSet nameless;
    for (const std::size_t keeper : keepers) {
      TRY(const bool is_named, has_name(keeper, renamed));
      if (is_named) continue;
      TRY(const auto kept,
          unless_gone(group_.wind(keeper, call_, Lookup{.loc = Loc::of(renamed)})));
      if (!kept || !found_.witnesses[child]->pending[keeper].is_zero()) return ChildSet();
      nameless.add(keeper);
    }
    // A good replica without a name on a source shows that a client has deleted the file. On a
    // stale child, heal may have removed an earlier name.
    if (!nameless.empty() && (nameless & trusted).empty()) return ChildSet();
  }
  reached("replicate heal: a minority's rename is undone because the replaced file has changed");
  return keepers;
}

/// Returns the children that carried out an interrupted change alike, if they are so many that one
/// of them has each acknowledged change. That change stays, even if they are stale for other names
/// of the directory. Otherwise this directory's sources could undo one name of a rename, and the
/// other directory's sources the other name. A name that they lack is removed only if they have its
/// object under another name. While children are down, see first_present().
/// cost  0, or 3 round trips for each child that lacks the name. Suspends.
Result<ChildSet> InterruptedChange::carried_out_by_most(ChildSet sources) {
  if (!are_all_up()) return first_present();
  const ChildSet doubting = in_doubt();
  ChildSet most = most_with_one_object(doubting);
  if (!group_.quorum().may_heal(most)) most = doubting.empty() ? ChildSet() : decisive();
  if (most.empty()) return most;
  if (found_.seen[most.front()]) {
    if (most_with_one_object(group_.all()) != group_.all())
      reached("replicate heal: a majority's new name stays");
    return most;
  }
  const ChildSet having = sources & found_.with_gfid();
  if (having.empty()) return ChildSet();
  const InodePtr object = inode_on(having.front());
  for (const std::size_t child : most) {
    TRY(const bool is_named, has_name(child, object));
    if (!is_named) return ChildSet();
  }
  reached("replicate heal: a majority's rename removes the old name");
  return most;
}

/// Returns children that agree and that every quorum needs, such as the first of two. If no child
/// is blamed, they have every acknowledged change, and decide both names of a rename the same way.
/// Empty if there are none.
ChildSet InterruptedChange::decisive() const {
  const Witnesses& witnesses = directory_.witnesses;
  if (!(accused(witnesses, ChangeType::entry) | accused(witnesses, ChangeType::data)).empty())
    return {};
  for (const std::size_t child : present_) {
    const ChildSet alike =
        present_.where([&](std::size_t other) { return identity_on(other) == identity_on(child); });
    // An interrupted creation leaves an object without a gfid.
    const bool is_made = !found_.seen[child] || !stat_on(child).gfid.is_null();
    if (!is_made || !group_.quorum().breaks_tie(alike)) continue;
    if (alike != present_)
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
Result<ChildSet> InterruptedChange::first_present() {
  const Witnesses& witnesses = directory_.witnesses;
  const ChildSet behind =
      accused(witnesses, ChangeType::entry) | accused(witnesses, ChangeType::data);
  if (!(behind & present_).empty() || !has_dirty(witnesses, ChangeType::entry) || having_.empty())
    return ChildSet();
  const Identity wanted = identity_on(having_.front());
  for (const std::size_t child : having_)
    if (identity_on(child) != wanted) return ChildSet();
  const std::size_t first = present_.front();
  if (!wanted.gfid.is_null() && found_.seen[first] && having_ != present_)
    reached("replicate heal: the first present brick's new name stays");
  if (wanted.gfid.is_null() || found_.seen[first])
    return wanted.gfid.is_null() ? ChildSet() : ChildSet::of(first);
  const InodePtr object = inode_on(having_.front());
  TRY(const std::size_t names, count_names(first, object));
  if (names == 0) return ChildSet();
  for (const std::size_t child : having_) {
    TRY(const std::size_t own_names, count_names(child, object));
    if (own_names <= names) return ChildSet();
  }
  reached("replicate heal: the first present brick's rename removes the old name");
  return ChildSet::of(first);
}

/// Returns the children that have a directory which `trusted` can have lost only through an
/// interrupted change. With the children that are down they are so many that no removal was
/// acknowledged, and clients may have filled the directory since. Empty if there is no such
/// directory.
/// cost  0, or 3 round trips for each trusted child. Suspends.
Result<ChildSet> InterruptedChange::keep_directory(ChildSet trusted) {
  if (having_.empty() || !(having_ & trusted).empty()) return ChildSet();
  if (!in_doubt().contains(trusted)) return ChildSet();
  const ChildSet alike = most_with_one_object(having_);
  const Iatt& stat = stat_on(alike.front());
  const ChildSet down = group_.all() - present_;
  if (!stat.is_dir() || stat.gfid.is_null() || !group_.quorum().may_heal(alike | down))
    return ChildSet();
  for (const std::size_t child : trusted) {
    TRY(const bool is_named, has_name(child, group_.inodes().intern(stat)));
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
ChildSet InterruptedChange::removed_deciding_replica(ChildSet sources) {
  const ChildSet having = found_.with_gfid();
  if (!are_all_up() || having.empty()) return {};
  const ChildSet keepers = most_with_one_object(having);
  const ChildSet removers = group_.all() - keepers;
  if (removers.empty() || !(sources & in_doubt()).contains(removers)) return {};
  Witnesses witnesses(group_.size());
  for (const std::size_t child : keepers) {
    const Iatt& stat = stat_on(child);
    if (stat.is_dir() || stat.nlink != 1) return {};
    witnesses[child] = found_.witnesses[child];
  }
  const ChildSet old_data = accused(witnesses, ChangeType::data);
  const ChildSet old_attributes = accused(witnesses, ChangeType::metadata);
  // A child that has missed the creation of a regular file is blamed for its data too.
  const bool is_regular = stat_on(keepers.front()).is_regular();
  if (!((is_regular ? old_data : old_data | old_attributes) & removers).empty()) return {};
  const bool has_no_good_data = !old_data.empty() && old_data.contains(keepers - group_.arbiters());
  if (!has_no_good_data && !old_attributes.contains(keepers)) return {};
  const Lookup look{.loc = Loc::of(inode_on(keepers.front()))};
  if (without_object(group_.wind_all(removers, call_, look)) != removers) return {};
  reached("replicate heal: an interrupted unlink is completed");
  return removers;
}

/// Whether the name must be removed because only the arbiter has a complete replica of its file.
/// That is so if a child that lacks the file would have it unless its creation or removal was
/// interrupted. Otherwise the data may have been lost with a disk, and the name stays so that the
/// loss is reported.
/// cost  0 to 2 round trips. Suspends.
Result<bool> InterruptedChange::is_file_of_arbiter_void(ChildSet sources) {
  ChildSet having = having_;
  const ChildSet arbiter = having & group_.arbiters();
  if (!are_all_up() || arbiter.empty()) return false;
  const Iatt& stat = stat_on(arbiter.front());
  if (!stat.is_regular() || stat.gfid.is_null()) return false;
  // A child that has missed changes of the directory may still have an earlier object of the name.
  if (sources.contains(arbiter))
    for (const std::size_t child : having - sources - contesting(directory_.witnesses, sources))
      if (stat_on(child).gfid != stat.gfid) having.remove(child);
  const ChildSet others = group_.all() - having;
  if (others.empty()) return false;
  // While the other brick was down, heal may have created an empty replica from the arbiter's name.
  const ChildSet unfinished = self_accused(found_.witnesses, ChangeType::data);
  for (const std::size_t child : having - arbiter) {
    const Iatt& copy = stat_on(child);
    if (!unfinished.contains(child) || copy.gfid != stat.gfid || copy.size > 0) return false;
  }
  const ChildSet blamed = accused(directory_.witnesses, ChangeType::entry);
  bool is_interrupted = (having == arbiter && sources.contains(others)) || !blamed.contains(others);
  // A child that is blamed only for other names counts too. That does not hold after a link or
  // rename, which may have brought the file from a directory that the child had yet to get.
  if (stat.ctime == stat.mtime)
    for (const std::size_t child : others)
      is_interrupted = is_interrupted || !may_have_missed(child, having);
  // A half-done creation has ended the arbiter's coverage, and a removal that of all the others.
  if (is_interrupted && !state_.evidence.has_unverified) {
    TRY(const ChildSet covered, covered_by_records());
    is_interrupted = !covered.contains(arbiter) || (covered & others).empty();
  }
  if (!is_interrupted) {
    reached("replicate heal: a file that only the arbiter has keeps its name");
    return false;
  }
  const Lookup look{.loc = Loc::of(group_.inodes().intern(stat))};
  if (without_object(group_.wind_all(others, call_, look)) != others) return false;
  if (blamed.contains(others))
    reached("replicate heal: an arbiter's file is removed although the other bricks are blamed");
  else
    reached("replicate heal: an arbiter's file that an unblamed brick lacks is removed");
  return true;
}

/// While children are down: whether a child had the object and lost it, as after an interrupted
/// removal. Its changelog for the object went with it. A child that never had the object does not
/// matter; it is blamed for the object or for the whole directory.
/// cost  0, or 1 round trip for each child without the object. Suspends.
bool InterruptedChange::has_lost_replica(ChildSet right) {
  if (right.empty()) return false;
  const Iatt& stat = stat_on(right.front());
  for (const std::size_t child : present_) {
    if (found_.seen[child] && stat_on(child).gfid == stat.gfid) continue;
    if (may_have_missed(child, right)) continue;
    Lookup look{.loc = Loc::of(group_.inodes().intern(stat))};
    if (!group_.wind(child, call_, look)) {
      reached("replicate heal: a file that has lost a replica waits for all bricks");
      return true;
    }
  }
  return false;
}

/// Whether, counting the children that are down, a majority may have carried out an interrupted
/// change that `right` lack. The name must then wait for them, or a renamed file could lose both
/// names.
/// cost  0; if a child in doubt differs up to 7 round trips. Suspends.
Result<bool> InterruptedChange::may_be_carried_out(ChildSet right) {
  const Identity wanted = right.empty() ? Identity{} : identity_on(right.front());
  const ChildSet doubting = in_doubt();
  for (const std::size_t child : doubting) {
    const Identity here = identity_on(child);
    ChildSet alike = group_.all() - present_;
    for (const std::size_t other : doubting)
      if (identity_on(other) == here) alike.add(other);
    if (here == wanted || !group_.quorum().may_heal(alike) || !is_indexed_on(child).value_or(true))
      continue;
    if (!here.gfid.is_null()) {
      reached("replicate heal: a new name waits for a brick that may have carried out the change");
      return true;
    }
    const InodePtr object = inode_on(right.front());
    TRY(const bool is_named, has_name(child, object));
    if (is_named) {
      reached("replicate heal: an old name waits for a brick that may have carried out the rename");
      return true;
    }
  }
  return false;
}

}  // namespace ashlar::replicate
