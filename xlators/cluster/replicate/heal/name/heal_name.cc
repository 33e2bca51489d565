// Heals one name of a directory: locks it, surveys it, decides, and has the decision carried out.
#include <utility>

#include "core/runtime/reached.h"
#include "xlators/cluster/replicate/heal/healer.h"
#include "xlators/cluster/replicate/heal/name/repair.h"
#include "xlators/cluster/replicate/heal/name/survey.h"
#include "xlators/cluster/replicate/non-atomic/interrupted_change.h"
#include "xlators/cluster/replicate/unverified.h"

namespace ashlar::replicate {
namespace {

/// Decides whether the name is kept or removed, by the one procedure that its doubt calls for.
/// cost  0, or that of InterruptedChange::review(). May suspend.
/// errors  a child's
Result<NameDecision> decide(const NameState& name, InterruptedChange& rules) {
  switch (cluster::find_doubt(name.evidence)) {
    case cluster::NameDoubt::none:
      // The sources agree, and every other child is blamed for what it lacks.
      if (!name.evidence.is_alike_everywhere) reached("replicate heal: blame alone decides a name");
      return decide_name(name);
    case cluster::NameDoubt::worked_apart:
      // No side is stale, so a name stays if either has it, and two objects are a split brain.
      reached("replicate heal: a name is decided for bricks that have worked apart");
      return decide_name(name);
    case cluster::NameDoubt::power_loss:
      // All names that depend on each other follow one brick. What that leaves undecided counts as
      // an unrecorded change in the next attempt.
      reached("replicate heal: a name is left to the recovery from a power loss");
      return NameDecision{.action = NameDecision::Action::recover};
    case cluster::NameDoubt::unrecorded_change:
      // Blame does not show a change that was interrupted, so further rules can overrule it.
      reached("replicate heal: the rules for interrupted changes decide a name");
      if (!name.evidence.has_unverified && !name.evidence.may_lack_records)
        reached("replicate heal: the sources differ on a name although all changes had records");
      return rules.review(decide_name(name));
  }
  std::unreachable();
}

}  // namespace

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
  for (bool may_recover = request.op == HealOp::none;; may_recover = false) {
    if (!lock_all(lock, present, false)) return Healed::incomplete;
    const Inspection directory = look(call, Loc::of(place.parent), {}, present);
    const Result<std::optional<Healed>> outcome = heal_locked_name(
        call, place, look_at_name(call, place, present), directory, request, awaited, may_recover);
    unlock_all(lock, present);
    TRY(const std::optional<Healed> healed, outcome);
    if (healed) return *healed;
    TRY_VOID(recover_name(call, place, present));
  }
}

/// The caller has locked the name. Returns nothing if the caller must release that lock and run
/// recover_name(), which happens only with `may_recover`.
/// errors  a child's
Result<std::optional<Healed>> Healer::heal_locked_name(Call& call, const Loc& place,
                                                       const Inspection& found,
                                                       const Inspection& directory,
                                                       const HealRequest& request, Awaited awaited,
                                                       bool may_recover) {
  const bool awaits_recovery =
      may_recover && needs_name_recovery(directory.seen, group_.arbiters());
  const std::optional<Direction> known = this->direction(directory, ChangeType::entry);
  if (!known && !awaits_recovery) return Healed::incomplete;
  const Direction direction = known.value_or(Direction{});
  const LockedName name(*this, call, place, found, directory);
  TRY(const NameState state,
      NameSurveyor(name).survey(direction.sources, request, awaits_recovery));
  InterruptedChange rules(name, state, direction, awaited != nullptr);
  const Result<NameDecision> decision = decide(state, rules);
  if (decision && decision->action == NameDecision::Action::recover) return std::nullopt;
  const Result<std::optional<Healed>> outcome =
      decision ? NameRepair(name, *this).carry_out(state, *decision, awaited)
               : std::unexpected(decision.error());
  rules.unlock();
  TRY(const std::optional<Healed> healed, outcome);
  if (healed) return healed;
  return heal_locked_name(call, place, look_at_name(call, place, directory.present), directory,
                          request, awaited, false);
}

}  // namespace ashlar::replicate
