// Applies the rules for interrupted changes in their order. This file has those that choose between
// different objects, and those that keep a renamed file from losing both of its names.
#include "xlators/cluster/replicate/non-atomic/interrupted_change.h"

#include "core/runtime/reached.h"
#include "protocol/fops/gone.h"
#include "xlators/cluster/common/listing.h"
#include "xlators/cluster/replicate/faults.h"

namespace ashlar::replicate {

/// cost  0 if the trusted children agree and the directory is not dirty. Suspends.
/// errors  a child's
Result<NameDecision> InterruptedChange::review(NameDecision decision) {
  using enum NameDecision::Action;
  cluster::assert_may_be_interrupted(state_.evidence);
  TRY(decision, review_trust(decision));
  if (decision.action == split_brain) {
    TRY(const auto winner, break_tie(decision.trusted & found_.with_gfid()));
    if (winner) decision = keep_object(state_, decision.trusted, *winner);
  }
  if (!are_all_up() || (decision.action != keep && decision.action != remove)) return decision;
  TRY(decision.renamed_first, renamed_by_minority(decision.keepers));
  if (!decision.renamed_first.empty()) return decision;
  if (decision.action == remove) return keep_last_name(decision);
  TRY(const auto renamer, with_renamed_file(renamers_, decision.keepers));
  decision.source = renamer.value_or(decision.source);
  return decision;
}

void InterruptedChange::unlock() {
  if (last_name_lock_) steps_.unlock_all(*last_name_lock_, present_);
  last_name_lock_.reset();
}

/// The children that may have carried out an interrupted change.
ChildSet InterruptedChange::in_doubt() const {
  ChildSet doubting;
  const ChildSet new_ones = accused(directory_.witnesses, ChangeType::data);
  for (const std::size_t child : present_) {
    const Witness& witness = *directory_.witnesses[child];
    const bool is_whole =
        !new_ones.contains(child) && witness.pending[child][ChangeType::entry] == 0;
    // A directory that heal is still filling may lack any name, but a name that it has counts.
    if (!is_whole && !found_.seen[child]) continue;
    // An interrupted creation leaves an object without a gfid.
    const bool is_made = !found_.seen[child] || !stat_on(child).gfid.is_null();
    if (witness.dirty[ChangeType::entry] != 0 && is_made) doubting.add(child);
  }
  return doubting;
}

/// Whether the child may have missed an acknowledged creation of the object that `having` have: it
/// is blamed for that object as for a new one, or for the whole directory. Without granular entry
/// heal, a replaced brick is not blamed in the data word, but it blames itself until it is filled.
bool InterruptedChange::may_have_missed(std::size_t child, ChildSet having) const {
  for (const std::size_t one : having) {
    const Counter& blame = found_.seen[one]->witness.pending[child];
    const bool lacks_data = !stat_on(one).is_regular() || blame[ChangeType::data] != 0;
    if (blame[ChangeType::metadata] != 0 && lacks_data) return true;
  }
  return accused(directory_.witnesses, ChangeType::data).contains(child) ||
         (!group_.options().granular_entry_heal &&
          self_accused(directory_.witnesses, ChangeType::entry).contains(child));
}

/// Returns the child whose object stays, of the `trusted` ones, which have different objects.
/// Returns nothing if they are in a true split brain. Suspends.
Result<std::optional<std::size_t>> InterruptedChange::break_tie(ChildSet trusted) {
  const ChildSet sources = state_.sources;
  if (sources.empty()) return std::nullopt;
  if (direction_.has_witness(sources))
    if (const auto winner = majority_object(trusted)) return winner;
  if (const auto winner = rename_survivor(sources | rivals_)) return winner;
  const ChildSet rest = trusted - failed_directories();
  if (rest.empty()) return trusted.front();
  if (const NameDecision of_rest = decide_name(state_, rest);
      of_rest.action == NameDecision::Action::keep) {
    reached("replicate heal: the empty directory of an interrupted mkdir loses its name");
    return of_rest.source;
  }
  if (!rivals_.empty() || state_.request.op != HealOp::none) return std::nullopt;
  return first_in_doubt(sources & trusted);
}

/// Sources that do not blame each other have different objects only after an interrupted,
/// unacknowledged change. Either outcome is valid, and the majority decides. Returns nothing
/// without a majority, and for directories, whose contents would be lost.
std::optional<std::size_t> InterruptedChange::majority_object(ChildSet sources) const {
  for (const std::size_t child : sources& having_) {
    std::size_t alike = 0;
    for (const std::size_t other : having_) {
      if (stat_on(other).is_dir()) return std::nullopt;
      alike += identity_on(other) == identity_on(child);
    }
    if (alike * 2 <= group_.size() || group_.arbiters().contains(child)) continue;
    reached("replicate heal: the majority's file stays under a name with different files");
    return child;
  }
  return std::nullopt;
}

/// As majority_object(), without a majority. A rename to this name was interrupted while a child
/// was down, and each source has either the renamed or the replaced file. The file without another
/// name wins, and the other survives under its other name. Returns nothing unless exactly one file
/// has no other name.
std::optional<std::size_t> InterruptedChange::rename_survivor(ChildSet sources) const {
  if (!are_all_up()) return std::nullopt;
  std::optional<std::size_t> only_here;
  for (const std::size_t child : (sources & having_) - group_.arbiters()) {
    const Iatt& stat = stat_on(child);
    if (stat.is_dir()) return std::nullopt;
    if (stat.nlink > 1) continue;
    if (only_here && stat_on(*only_here).gfid != stat.gfid) return std::nullopt;
    only_here = child;
  }
  if (!only_here || stat_on(*only_here).gfid.is_null()) return std::nullopt;
  reached("replicate heal: the file without another name keeps a name with different files");
  return only_here;
}

/// Returns the children with an empty directory from an interrupted mkdir, which too few have for
/// it to have been acknowledged. Another change of the name may have reached other bricks, and
/// nothing is lost if that one wins. All children must be up.
/// cost  0, or 2 round trips for each such child. Suspends.
ChildSet InterruptedChange::failed_directories() {
  ChildSet failed;
  if (!are_all_up()) return failed;
  for (const std::size_t child : having_& in_doubt()) {
    const Iatt& stat = stat_on(child);
    const ChildSet alike =
        having_.where([&](std::size_t other) { return identity_on(other) == identity_of(stat); });
    if (!stat.is_dir() || group_.quorum().is_met(alike)) continue;
    const auto names = names_on(group_, call_, group_.inodes().intern(stat), child);
    if (names && names->empty()) failed.add(child);
  }
  return failed;
}

/// As rename_survivor(), if no file has a better claim to the name, for example because a second
/// interrupted change has removed the renamed file's old name. Sources that no child blames have
/// every acknowledged change, so the first one's file stays. Returns nothing without signs of an
/// interrupted change of this name, and while the heal of another name can still decide.
/// cost  up to 6 round trips for each source. Suspends.
Result<std::optional<std::size_t>> InterruptedChange::first_in_doubt(ChildSet sources) {
  const Witnesses& witnesses = directory_.witnesses;
  const ChildSet having = (sources & found_.with_gfid()) - group_.arbiters();
  const ChildSet behind =
      accused(witnesses, ChangeType::entry) | accused(witnesses, ChangeType::data);
  if (!are_all_up() || having.empty() || !(having & behind).empty() ||
      !in_doubt().contains(having) || has_dirty(witnesses, ChangeType::data) ||
      has_fault(witnesses, ChangeType::entry))
    return std::nullopt;
  for (const std::size_t child : having) {
    const Iatt& stat = stat_on(child);
    // A child that is a quorum by itself may have acknowledged its file alone.
    if (stat.is_dir() || group_.quorum().is_met(ChildSet::of(child)) ||
        !is_indexed_on(child).value_or(false))
      return std::nullopt;
    for (const std::size_t other : having) {
      if (stat.nlink != 1 || stat_on(other).gfid == stat.gfid) continue;
      TRY(const bool is_named, has_name(other, group_.inodes().intern(stat)));
      if (is_named) return std::nullopt;
    }
  }
  reached("replicate heal: the first source's file stays after interrupted changes of a name");
  return having.front();
}

/// Returns the blamed children whose file must get its other name before it loses this one, because
/// an interrupted rename has left that name on a minority, whose heal could undo it.
/// cost  0 unless the directory is dirty; then as find_renamed(). Suspends.
Result<ChildSet> InterruptedChange::renamed_by_minority(ChildSet keepers) {
  if (!may_wait_ || !has_dirty(directory_.witnesses, ChangeType::entry)) return ChildSet();
  ChildSet losers = with_file_outside(keepers);
  losers -= steps_.readable_by_mistake(losers, directory_.witnesses, ChangeType::entry);
  TRY(const auto renamed, find_renamed(losers, keepers));
  if (!renamed) return ChildSet();
  ChildSet named;
  for (const std::size_t keeper : keepers) {
    TRY(const bool is_named, has_name(keeper, renamed->file));
    if (is_named) named.add(keeper);
  }
  if (named.size() * 2 > group_.size()) return ChildSet();
  reached("replicate heal: a name waits for the heal of a minority's rename");
  return losers;
}

/// Reviews a removal. The two directories of an interrupted rename have sources of their own, which
/// may each lack one of the names. The name thus stays if it is the last one of an object that no
/// child has lost, unless a client has removed it on a majority. Another name of a file counts only
/// if a quorum has one, or a child that loses this name: the heal of a minority's name may still
/// remove or replace it.
/// cost  0; in a dirty directory 1 round trip, or 3 and 3 for each child. Suspends.
Result<NameDecision> InterruptedChange::keep_last_name(NameDecision decision) {
  if (having_.empty() || !has_dirty(directory_.witnesses, ChangeType::entry) ||
      found_.with_gfid() != having_ || with_same_gfid(found_.seen, having_.front()) != having_)
    return decision;
  const InodePtr object = inode_on(having_.front());
  const Inspection copies = steps_.look_at_name(call_, Loc::of(object), present_);
  // A child may have missed the creation of an object that another one has kept without this name.
  const ChildSet lacking = without_object(copies.answers);
  ChildSet blamed_as_new = accused(copies.witnesses, ChangeType::metadata);
  if (object->type() == S_IFREG) blamed_as_new &= accused(copies.witnesses, ChangeType::data);
  const bool has_missed_it = (lacking | having_) != present_ && !group_.quorum().is_met(lacking) &&
                             blamed_as_new.contains(lacking);
  if ((!lacking.empty() && !has_missed_it) || is_removed_by_most(copies, having_)) return decision;
  // The lock keeps the heals of both names from each relying on the other name.
  BrickLock lock = BrickLock::make(group_, object, Extent::whole(ChangeType::metadata), call_);
  lock.domain += ":last-name";
  if (!steps_.lock_all(lock, present_, false))
    return NameDecision{.action = NameDecision::Action::wait};
  last_name_lock_ = std::move(lock);
  ChildSet named;
  for (const std::size_t child : present_ - lacking) {
    TRY(const std::size_t names, count_names(child, object));
    if (names > (having_.contains(child) ? 1U : 0U)) named.add(child);
  }
  if (!(named & having_).empty() ||
      (!named.empty() && (object->is_dir() || group_.quorum().is_met(named))))
    return decision;
  reached("replicate heal: the last name of a file stays after a minority's rename");
  decision.action = NameDecision::Action::keep;
  decision.source = having_.front();
  return decision;
}

/// Whether a client has removed a name of a file on a majority, which `having` have missed. That
/// majority can still have the file as an anonymous inode. Heal does not take a majority's last
/// name for a minority's rename, but other implementations do. Such a rename shows in the mdata
/// xattr, as a ctime that only `having` have. A rollback leaves such a ctime too, but also a dirty
/// mark that the others lack. `copies` are the children's answers about the file.
bool InterruptedChange::is_removed_by_most(const Inspection& copies, ChildSet having) const {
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
      blames_all =
          blames_all && directory_.witnesses[child]->pending[other][ChangeType::entry] != 0;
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

/// Returns a source on which an interrupted rename has replaced the file that `keepers` have under
/// this name. The heal of the old name may remove that name on the other children, so the file
/// would lose both names if the rename were undone here. A source has every acknowledged change,
/// which makes its outcome a valid one.
/// cost  0, or up to 8 round trips for each source with another file. Suspends.
Result<std::optional<std::size_t>> InterruptedChange::with_renamed_file(ChildSet sources,
                                                                        ChildSet keepers) {
  const Iatt& replaced = stat_on(keepers.front());
  if (replaced.is_dir()) return std::nullopt;
  const auto is_on_any = [&](ChildSet children, const Iatt& stat) -> Result<bool> {
    const Lookup look{.loc = Loc::of(group_.inodes().intern(stat))};
    for (const std::size_t child : children) {
      TRY(const auto there, unless_gone(group_.wind(child, call_, look)));
      if (there) return true;
    }
    return false;
  };
  const auto names_of = [&](std::size_t child, const Iatt& stat) {
    return count_names(child, group_.inodes().intern(stat));
  };
  for (const std::size_t child : (sources & found_.with_gfid()) - keepers) {
    const Iatt& renamed = stat_on(child);
    if (renamed.is_dir() || may_have_missed(child, keepers)) continue;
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

}  // namespace ashlar::replicate
