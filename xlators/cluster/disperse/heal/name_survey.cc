// Finds out why a name is in doubt, and supplies the procedure for that doubt with its facts.
#include <set>
#include <utility>

#include "core/runtime/invariant.h"
#include "core/runtime/reached.h"
#include "protocol/fops/gone.h"
#include "protocol/names/reserved_names.h"
#include "xlators/cluster/disperse/directory_state.h"
#include "xlators/cluster/disperse/heal/healer.h"

namespace ashlar::disperse {

/// The survey need not ask the bricks whether each change had a record. One without a record
/// matters only if it has reached some members and not others, and the lookups show that.
NameState Healer::survey_name(const HeldLock& held, const Answers<Lookup>& answers,
                              bool may_recover) const {
  const ChildSet members = group_.prefer_verified(held.members());
  const ChildSet outdated = outdated_in(group_, held);
  NameState name{.objects = std::vector<Identity>(group_.size()),
                 .needed = group_.needed(),
                 .members = members,
                 .down = group_.all() - held.locked(),
                 .unfilled = unfilled_in(held),
                 .stale = outdated | behind_in(held, members - outdated),
                 .awaits_recovery = needs_name_recovery(group_, held)};
  for (const std::size_t child : succeeded(answers))
    name.objects[child] = identity_of((*answers[child])->stat);
  const auto object_on = [&](std::size_t child) { return name.objects[child]; };
  name.evidence = {.awaits_recovery = may_recover && name.awaits_recovery,
                   .is_alike_everywhere = most_alike(held.locked(), object_on) == held.locked(),
                   .has_unverified = !(group_.unverified() & held.locked()).empty(),
                   .do_current_differ = do_current_members_differ(name)};
  return name;
}

/// Finds out whether the members can differ only through damage. That matters only beside a new
/// disk, because a file that one brick has lost has enough fragments otherwise.
/// cost  0 or 1 round trip. Suspends.
/// errors  notconn: a brick has not answered
Result<Void> Healer::look_for_damage(const HeldLock& held, NameState& name) {
  const ChildSet without_directory = held.locked() - held.answered();
  const ChildSet old_disks = held.locked() - name.unfilled - without_directory;
  if (old_disks == held.locked() || name.evidence.has_unverified) return Void{};
  TRY(const ChildSet covered, name_agreement_.covered_by_records(old_disks));
  name.differs_by_damage = covered == old_disks;
  // Only the heal of the directory shows whether these are new disks.
  if (name.differs_by_damage) name.down |= without_directory;
  return Void{};
}

/// Decides whether the name is kept or removed, by the one procedure that its doubt calls for.
/// cost  0 if the members agree; else 1 to 4 round trips for each object. Suspends.
/// errors  a brick's
Result<NameDecision> Healer::decide(Call& call, const HeldLock& held, const Loc& place,
                                    const Answers<Lookup>& answers, NameState& name) {
  Holders holders;
  switch (find_doubt(name.evidence)) {
    case NameDoubt::none:
    case NameDoubt::worked_apart: {  // never, because any two quorums have a brick in common
      // The up-to-date members agree, and the versions show which bricks are stale.
      if (!name.evidence.is_alike_everywhere)
        reached("disperse heal: versions alone decide a name");
      TRY(const NameDecision decision, decide_by_versions(call, held, answers, name, holders));
      invariant(decision.removers.empty(), "no up-to-date brick lacks a file that is not in doubt");
      return decision;
    }
    case NameDoubt::power_loss:
      // All names that depend on each other follow one brick. What that leaves undecided counts as
      // an unrecorded change in the next attempt.
      reached("disperse heal: a name is left to the recovery from a power loss");
      return NameDecision{.action = NameDecision::Action::recover};
    case NameDoubt::unrecorded_change:
      // An interrupted removal may have left too little of a file, which then yields to the next.
      reached("disperse heal: the rule for interrupted changes decides a name");
      TRY_VOID(look_for_damage(held, name));
      for (;;) {
        TRY(const NameDecision decision, decide_by_versions(call, held, answers, name, holders));
        if (decision.action != NameDecision::Action::keep) return decision;
        const Iatt& kept = (*answers[decision.named.front()])->stat;
        const InodePtr object = group_.inodes().intern(kept);
        using enum InterruptedRemoval::Finding;
        const auto finding =
            InterruptedRemoval(group_, call, object, holders).review(place, name, decision);
        if (finding == stays) return decision;
        if (finding == unknown) return NameDecision{.action = NameDecision::Action::wait};
        name.examined[identity_of(kept)].is_lost = true;
      }
  }
  std::unreachable();
}

/// Supplies decide_name() with the facts that it asks for, until it has decided. `holders` become
/// those of the object that it has asked about last.
/// cost  0 if the members agree; else 1 or 2 round trips for each object. Suspends.
/// errors  a brick's
Result<NameDecision> Healer::decide_by_versions(Call& call, const HeldLock& held,
                                                const Answers<Lookup>& answers, NameState& name,
                                                Holders& holders) {
  for (;;) {
    const NameDecision decision = decide_name(name);
    if (decision.action != NameDecision::Action::examine) return decision;
    const Lookup::Reply& found = **answers[decision.named.front()];
    holders = find_holders(call, held, group_.inodes().intern(found.stat), answers, decision.named);
    ObjectState& state = name.examined[identity_of(found.stat)];
    state.holders = holders.all;
    if (group_.is_enough(holders.all | name.down)) continue;
    TRY(state.is_new_in_trash, is_new_in_trash(call, held.locked(), decision.named.front(), found));
  }
}

/// `same` are the bricks that have the object under the name that was looked up in `answers`.
/// cost  0 for a directory, else 1 round trip. Suspends.
Holders Healer::find_holders(Call& call, const HeldLock& held, const InodePtr& object,
                             const Answers<Lookup>& answers, ChildSet same) {
  Holders found{.all = same, .answered = same, .xattrs = std::vector<EcXattrs>(group_.size())};
  if (object->is_dir()) return found;
  Lookup look{.loc = Loc::of(object)};
  EcXattrs::request(look.xdata);
  const ChildSet asked = held.locked() - same;
  const Answers<Lookup> others = group_.wind_all(asked, call, look);
  found.all |= asked - without_object(others);
  found.answered |= succeeded(others);
  for (const std::size_t child : found.answered)
    found.xattrs[child] =
        EcXattrs::read((same.contains(child) ? *answers[child] : *others[child])->xdata);
  return found;
}

/// Each brick creates the directories of the trash by itself, without the parent's lock. One that
/// only `source` has found may therefore belong to a deletion that the others are about to make. It
/// has no version, and unlike after an interrupted rename, no brick has it under another path.
/// cost  0 or 2 round trips. Suspends.
/// errors  a brick's
Result<bool> Healer::is_new_in_trash(Call& call, ChildSet bricks, std::size_t source,
                                     const Lookup::Reply& directory) {
  if (!directory.stat.is_dir() || !EcXattrs::read(directory.xdata).version.is_zero()) return false;
  constexpr KeyName path_key{"glusterfs.ancestry.path"};
  const auto ask_path = [&](const Gfid& gfid) {
    return Getxattr{.loc = Loc::of(group_.inodes().intern(gfid, S_IFDIR)),
                    .name_ = std::string(path_key.text)};
  };
  const auto top = group_.wind(source, call, ask_path(trash::folder_gfid));
  TRY_VOID(cluster::check_handle_was_read(top));
  if (!top) return false;  // the trash has never been on
  const std::string prefix = std::string(top->dict.get_text(path_key).value_or("/")) + '/';
  const Answers<Getxattr> answers = group_.wind_all(bricks, call, ask_path(directory.stat.gfid));
  for (const std::size_t child : failed(answers))
    TRY_VOID(cluster::check_handle_was_read(*answers[child]));
  std::set<std::string_view> paths;
  for (const std::size_t child : succeeded(answers))
    paths.insert((*answers[child])->dict.get_text(path_key).value_or(""));
  return paths.size() == 1 && paths.begin()->starts_with(prefix);
}

}  // namespace ashlar::disperse
