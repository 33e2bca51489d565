// Heals one name of a directory: locks it, gathers its state, and carries out the decision.
#include "core/runtime/reached.h"
#include "protocol/fops/gone.h"
#include "xlators/cluster/replicate/heal/healer.h"
#include "xlators/cluster/replicate/heal/name/contested_removal.h"
#include "xlators/cluster/replicate/heal/name/repair.h"
#include "xlators/cluster/replicate/non-atomic/interrupted_change.h"
#include "xlators/cluster/replicate/unverified.h"

namespace ashlar::replicate {

Result<Healed> Healer::heal_name(const Call& caller, const InodePtr& parent,
                                 const std::string& entry, const HealRequest& request) {
  const Loc place = Loc::of(parent, entry);
  const ChildSet present = this->present(request);
  if (present.empty()) return Healed::incomplete;
  std::optional<RenamedFile> renamed;
  const Result<Healed> outcome = lock_and_heal_name(caller, place, present, request,
                                                    request.is_prerequisite ? nullptr : &renamed);
  return renamed ? heal_name_after(caller, *renamed, place, present, request) : outcome;
}

/// Heals the other names of the file, and then `place`. The caller holds no lock on a name.
/// errors  a child's
Result<Healed> Healer::heal_name_after(const Call& caller, const RenamedFile& renamed,
                                       const Loc& place, ChildSet present,
                                       const HealRequest& request) {
  const std::uint32_t generation = group_.generation();
  TRY_VOID(heal_names_of(caller, renamed));
  if (group_.generation() != generation) return Healed::incomplete;
  return lock_and_heal_name(caller, place, present, request, nullptr);
}

Result<Healed> Healer::lock_and_heal_name(const Call& caller, const Loc& place, ChildSet present,
                                          const HealRequest& request, Awaited awaited) {
  locks_.close(*place.parent, ChangeType::entry);
  Call call = own_call(caller);
  BrickLock lock = BrickLock::make(group_, place.parent, Extent::of_names({place.name}), call);
  if (!lock_all(lock, present, false)) return Healed::incomplete;
  Inspection directory = look(call, Loc::of(place.parent), {}, present);
  if (request.op == HealOp::none && needs_name_recovery(directory.seen, group_.arbiters())) {
    unlock_all(lock, present);
    TRY_VOID(recover_name(call, place, present));
    if (!lock_all(lock, present, false)) return Healed::incomplete;
    directory = look(call, Loc::of(place.parent), {}, present);
  }
  const Result<Healed> outcome = heal_locked_name(call, place, look_at_name(call, place, present),
                                                  directory, request, awaited);
  unlock_all(lock, present);
  return outcome;
}

/// The caller has locked the name.
/// errors  a child's
Result<Healed> Healer::heal_locked_name(Call& call, const Loc& place, const Inspection& found,
                                        const Inspection& directory, const HealRequest& request,
                                        Awaited awaited) {
  const auto direction = this->direction(directory, ChangeType::entry);
  if (!direction) return Healed::incomplete;
  const LockedName name(*this, call, place, found, directory);
  NameRepair repair(name, *this);
  TRY(const NameState state, repair.survey(direction->sources, request));
  InterruptedChange rules(name, state, *direction, awaited != nullptr);
  const Result<NameDecision> decision = rules.review(decide_name(state));
  const Result<std::optional<Healed>> outcome =
      decision ? repair.carry_out(*decision, request, awaited) : std::unexpected(decision.error());
  rules.unlock();
  TRY(const std::optional<Healed> healed, outcome);
  if (healed) return *healed;
  return heal_locked_name(call, place, look_at_name(call, place, directory.present), directory,
                          request, awaited);
}

/// cost  0 unless a stale child has an object of its own; see with_unique_object(). Suspends.
/// errors  that of a present child which has neither found the name nor reported it absent
Result<NameState> NameRepair::survey(ChildSet sources, const HealRequest& request) {
  for (const std::size_t child : present_) {
    if (!found_.answers[child]) return group_.raise(Errno::notconn);
    TRY_VOID(unless_gone(*found_.answers[child]));
  }
  NameState state{.objects = found_.seen,
                  .present = present_,
                  .arbiters = group_.arbiters(),
                  .sources = sources,
                  .keeps_anonymous_inodes = anonymous_.are_used(),
                  .policy = group_.options().favorite_child,
                  .request = request};
  if (are_all_up() && !sources.empty()) {
    TRY(state.with_unique_object, with_unique_object(sources));
  }
  return state;
}

/// Those outside `sources` whose object must not be discarded, because no source has it by
/// any name, and either their blame does not show that it was removed or the removal is contested.
/// cost  as is_removal_contested(); 3 round trips more for each source and such child. Suspends.
Result<ChildSet> NameRepair::with_unique_object(ChildSet sources) {
  const ChildSet contesters = contesting(directory_.witnesses, sources);
  // A known split brain is not decided by the blame for other names.
  const bool may_be_split =
      has_fault(directory_.witnesses, ChangeType::entry) && !(having_ & sources).empty();
  const ChildSet wholly_blamed = accused(directory_.witnesses, ChangeType::data);
  ChildSet unique;
  for (const std::size_t child : having_ - sources - group_.arbiters()) {
    const Iatt& stat = stat_on(child);
    if (with_other_object(having_, having_ & sources).contains(child)) {
      TRY(const bool is_contested,
          is_removal_contested(group_, anonymous_, call_, child, stat, *found_.witnesses[child]));
      if (is_contested) {
        contested_.add(child);
        continue;
      }
    }
    const bool is_contesting = contesters.contains(child);
    if (!is_contesting && (!may_be_split || wholly_blamed.contains(child))) continue;
    bool is_accounted_for = false;
    for (const std::size_t source : sources) {
      if (!is_accounted_for && !is_contesting)
        is_accounted_for = is_indexed_on(source).value_or(false);
      if (is_accounted_for || stat.gfid.is_null()) continue;
      TRY(is_accounted_for, has_name(source, group_.inodes().intern(stat)));
    }
    if (!is_accounted_for) unique.add(child);
  }
  return unique | contested_;
}

/// Returns nothing if it has only dealt with an object without a gfid, so that the caller must look
/// at the name again. Suspends.
/// errors  a child's
Result<std::optional<Healed>> NameRepair::carry_out(const NameDecision& decision,
                                                    const HealRequest& request, Awaited awaited) {
  using enum NameDecision::Action;
  if (decision.action == wait) return Healed::incomplete;
  if (!are_all_up()) {
    const ChildSet losers =
        with_other_object(found_.with_gfid() - decision.trusted, decision.trusted & having_);
    TRY(const auto renamed, find_renamed(losers, decision.trusted));
    if (renamed) return Healed::incomplete;
    TRY_VOID(record_name());
  }
  for (const std::size_t child : contested_& decision.trusted) {
    TRY_VOID(remove_commit_hash(group_, call_, place_.parent));
    group_.log().warning(
        "{} is kept, because {} has changed it and the other brick has removed or replaced it",
        describe(place_), group_[child].xlator->name());
  }
  if (decision.action == identify) {
    TRY_VOID(resolve_gfidless(request));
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
