// Finds out whom heal can trust for a name, and what could have made the replicas differ.
#include "xlators/cluster/replicate/heal/name/survey.h"

#include "protocol/fops/gone.h"
#include "xlators/cluster/replicate/faults.h"
#include "xlators/cluster/replicate/heal/name/contested_removal.h"
#include "xlators/cluster/replicate/unverified.h"

namespace ashlar::replicate {

/// cost  those of find_unique_objects() and gather_evidence(). Suspends.
/// errors  that of a present child which has neither found the name nor reported it absent
Result<NameState> NameSurveyor::survey(ChildSet sources, const HealRequest& request,
                                       bool awaits_recovery) {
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
                  .request = request,
                  .evidence = {.awaits_recovery = awaits_recovery}};
  if (awaits_recovery) return state;
  if (are_all_up() && !sources.empty()) TRY_VOID(find_unique_objects(state));
  TRY(state.evidence, gather_evidence(state));
  return state;
}

/// The bricks are asked last, because the lookups may have made them abandon a record.
/// cost  0 if the children agree, else 1 round trip. Suspends.
/// errors  notconn: a child has not answered
Result<cluster::NameEvidence> NameSurveyor::gather_evidence(const NameState& state) {
  if (most_with_one_object(present_) == present_)
    return cluster::NameEvidence{.is_alike_everywhere = true};
  if (has_unverified(directory_.seen)) return cluster::NameEvidence{.has_unverified = true};
  TRY(const ChildSet covered, covered_by_records());
  return cluster::NameEvidence{
      .may_lack_records = covered != present_,
      .have_worked_apart = state.sources.empty() || !state.with_unique_object.empty(),
      .do_current_differ = most_with_one_object(state.sources) != state.sources};
}

/// Finds the stale children whose object must not be discarded, because no source has it by
/// any name, and either their blame does not show that it was removed or the removal is contested.
/// cost  as is_removal_contested(); 3 round trips more for each source and such child. Suspends.
Result<Void> NameSurveyor::find_unique_objects(NameState& state) {
  const ChildSet sources = state.sources;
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
        state.contested.add(child);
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
  state.with_unique_object = unique | state.contested;
  return Void{};
}

}  // namespace ashlar::replicate
