// Carries out the decision about a name, in an order that heal can leave at any step.
#include "xlators/cluster/replicate/heal/name/repair.h"

#include "core/check.h"
#include "core/runtime/reached.h"
#include "xlators/cluster/replicate/faults.h"
#include "xlators/cluster/replicate/heal/name/contested_removal.h"

namespace ashlar::replicate {

/// Returns nothing if it has only dealt with an object without a gfid, so that the caller must look
/// at the name again. Suspends.
/// errors  a child's
Result<std::optional<Healed>> NameRepair::carry_out(const NameState& state,
                                                    const NameDecision& decision, Awaited awaited) {
  using enum NameDecision::Action;
  check(decision.action != recover, "names are not recovered under the lock of one name");
  if (decision.action == wait) return Healed::incomplete;
  if (!are_all_up()) {
    const ChildSet losers =
        with_other_object(found_.with_gfid() - decision.trusted, decision.trusted & having_);
    TRY(const auto renamed, find_renamed(losers, decision.trusted));
    if (renamed) return Healed::incomplete;
    TRY_VOID(record_name());
  }
  for (const std::size_t child : state.contested & decision.trusted) {
    TRY_VOID(remove_commit_hash(group_, call_, place_.parent));
    group_.log().warning(
        "{} is kept, because {} has changed it and the other brick has removed or replaced it",
        describe(place_), group_[child].xlator->name());
  }
  if (decision.action == identify) {
    TRY_VOID(resolve_gfidless(state.request));
    return std::nullopt;
  }
  // The remains of an interrupted creation are removed if another brick has a complete object.
  const ChildSet made = decision.trusted & found_.with_gfid();
  const ChildSet without_gfid = (decision.trusted & having_) - made;
  for (const std::size_t child : without_gfid) {
    TRY(const bool is_removed, remove_if_empty(child, stat_on(child)));
    if (is_removed) continue;
    if (resolve_stray(child, made)) return std::nullopt;
    report_conflict("a brick has content without a gfid under this name; move it away");
    // The replicas with a gfid can still be served, unless even the type is in doubt.
    return stat_on(child).type() == stat_on(made.front()).type() ? Healed::incomplete
                                                                 : Healed::split_brain;
  }
  if (decision.action == split_brain) {
    report_conflict("the bricks have different objects of this name");
    return Healed::split_brain;
  }
  TRY(const bool waits, must_wait(decision.keepers, decision.renamed_first, awaited));
  if (waits) return Healed::incomplete;
  if (decision.action == keep) return propagate_object(decision.source, without_gfid);
  for (const std::size_t child : having_) TRY_VOID(remove_name(child, stat_on(child)));
  return having_.empty() ? Healed::clean : Healed::healed;
}

/// With all children up: whether another name must be healed before the children other than
/// `keepers` lose this one. A child that a quorum blames cannot become a source, and so may lose
/// it, unless it is one of `renamed_first`.
/// cost  as find_renamed(). Suspends.
Result<bool> NameRepair::must_wait(ChildSet keepers, ChildSet renamed_first, Awaited awaited) {
  if (awaited == nullptr || !are_all_up()) return false;
  const ChildSet exposed = steps_.readable_by_mistake(with_file_outside(keepers),
                                                      directory_.witnesses, ChangeType::entry);
  for (const ChildSet losers : {exposed, renamed_first}) {
    TRY(*awaited, find_renamed(losers, keepers));
    if (!*awaited) continue;
    for (const std::size_t child : present_)
      if (directory_.witnesses[child]->dirty[ChangeType::entry] != 0)
        (*awaited)->in_doubt.add(child);
    return true;
  }
  return false;
}

ChildSet LockedName::with_file_outside(ChildSet keepers) const {
  return (found_.with_gfid() - keepers).where([&](std::size_t child) {
    return !stat_on(child).is_dir();
  });
}

/// Returns a file that has only this name on one of `losers`, and another name on one of `keepers`.
/// The loser must get that name first. Otherwise a failure could leave it without either name, and
/// a later heal would take that for a removal.
/// cost  0, or 7 round trips for each file that loses its name. Suspends.
Result<std::optional<RenamedFile>> LockedName::find_renamed(ChildSet losers, ChildSet keepers) {
  for (const std::size_t child : losers) {
    const InodePtr object = inode_on(child);
    TRY(const std::size_t names, count_names(child, object));
    if (names > 1) continue;
    for (const std::size_t keeper : keepers) {
      TRY(const bool is_named, has_name(keeper, object));
      if (!is_named) continue;
      // A special file shares its gfid with its linkto file, and needs that one removed first.
      const auto kept = group_.wind(keeper, call_, Lookup{.loc = Loc::of(object)});
      if (kept && kept->stat.type() != stat_on(child).type()) continue;
      reached("replicate heal: a file keeps its last name until it has its new one");
      return RenamedFile{.file = object, .keeper = keeper};
    }
  }
  return std::nullopt;
}

/// Copies the name into every present brick's index of changed names, on behalf of children that
/// are down. So far only the source may have it.
/// cost  0, or 1 round trip. Suspends.
/// errors  a child's
Result<Void> NameRepair::record_name() {
  const ChildSet need_index = accused(directory_.witnesses, ChangeType::entry) -
                              accused(directory_.witnesses, ChangeType::data) - present_;
  if (!group_.options().granular_entry_heal || need_index.empty()) return Void{};
  Xattrop op{.loc = Loc::of(place_.parent), .dict = group_.names().zeros()};
  op.xdata.set_text(index_keys::entry_create, place_.name);
  const auto answers = group_.wind_all(present_, call_, op);
  if (succeeded(answers) != present_) return std::unexpected(most_relevant_error(answers));
  reached("replicate heal: the present bricks index a name for an absent brick");
  return Void{};
}

/// Makes heal info list the directory as in split brain. cost  0 or 1 round trip. Suspends.
void NameRepair::report_conflict(std::string_view what) {
  reached("replicate heal: a name is in split brain");
  post_split_brain();
  group_.log().warning("{} is in split brain: {}", describe(place_), what);
  mark_fault(group_, place_.parent, ChangeType::entry, directory_.witnesses);
}

}  // namespace ashlar::replicate
