// Heals the owner, mode and xattrs of an object.
#include "core/runtime/reached.h"
#include "protocol/names/reserved_names.h"
#include "xlators/cluster/common/heal/copy_attributes.h"
#include "xlators/cluster/replicate/failed_sync.h"
#include "xlators/cluster/replicate/heal/healer.h"
#include "xlators/cluster/replicate/heal/latest_times.h"
#include "xlators/cluster/replicate/torn_layout.h"

namespace ashlar::replicate {
namespace {

/// If all replicas are empty and have the mode of a linkto file, nothing can be lost. Any replica
/// with a linkto xattr will do, because distribute checks the target.
std::optional<std::size_t> pick_linkto(const Answers<Lookup>& answers, ChildSet rivals) {
  std::optional<std::size_t> leading;
  for (const std::size_t child : rivals) {
    const Lookup::Reply& copy = **answers[child];
    if (copy.stat.mode != (S_IFREG | S_ISVTX) || copy.stat.size > 0) return std::nullopt;
    for (const auto& [key, value] : copy.xdata)
      if (!leading && key.text().ends_with(".linkto")) leading = child;
  }
  if (leading) reached("replicate heal: a replica with a linkto xattr wins a metadata conflict");
  return leading;
}

/// Each brick creates the trash directory by itself, so nothing blames the copy on a new disk. That
/// copy lacks all earlier changes, and therefore differs least from a new directory. Returns those
/// of `sources` that differ most.
ChildSet with_most_changed_trash(const Answers<Lookup>& answers, ChildSet sources) {
  const auto changes = [&](std::size_t child) {
    const Iatt& stat = (*answers[child])->stat;
    return count_xattrs(**answers[child]) + ((stat.mode & 07777) != trash::folder_mode ? 1 : 0) +
           (stat.uid != 0 ? 1 : 0) + (stat.gid != 0 ? 1 : 0);
  };
  std::size_t most = 0;
  for (const std::size_t child : sources) most = std::max(most, changes(child));
  return sources.where([&](std::size_t child) { return changes(child) == most; });
}

/// Only a replica that has stored times and is not blamed for anything can replace `source`.
std::size_t source_of_times(const Answers<Lookup>& answers, const ReplicaStates& seen,
                            std::size_t source, ChildSet arbiters) {
  ChildSet good = succeeded_with(answers, keys::mdata) - arbiters;
  for (const ChangeType type : all_types) good -= accused(witnesses_of(seen), type);
  return with_latest_times(seen, source, good);
}

}  // namespace
Result<Healed> Healer::heal_metadata(const Call& caller, const InodePtr& inode,
                                     const HealRequest& request) {
  const InodePtr keep = inode;
  const ChildSet present = this->present(request);
  if (present.empty()) return Healed::incomplete;
  // Writes and changes of names set the times too, without the metadata lock.
  const ChangeType content = inode->is_dir() ? ChangeType::entry : ChangeType::data;
  locks_.close(*inode, content);
  locks_.close(*inode, ChangeType::metadata);
  Call call = own_call(caller, *inode);
  BrickLock content_lock = BrickLock::make(group_, inode, Extent::whole(content), call);
  if (!lock_all(content_lock, present, false)) return Healed::incomplete;
  BrickLock lock = BrickLock::make(group_, inode, Extent::whole(ChangeType::metadata), call);
  if (!lock_all(lock, present, !request.is_awaited && request.op == HealOp::none)) {
    unlock_all(content_lock, present);
    return Healed::incomplete;
  }
  Healed outcome = Healed::incomplete;
  Inspection found = look(call, Loc::of(inode), request_attributes(), present);
  std::optional<Plan> plan = plan_metadata(call, inode, found, request, outcome);
  if (plan && blame_absent(call, inode, ChangeType::metadata, found.witnesses, {})) {
    parallel(plan->sinks, [&](std::size_t sink) {
      const Result<Void> copied = copy_attributes(
          group_, call, inode, **found.answers[plan->source], sink, **found.answers[sink]);
      if (!copied) {
        group_.log().warning("<gfid:{}>: attributes of brick {} are not healed: {}",
                             inode->gfid().text(), group_[sink].xlator->name(),
                             describe(copied.error()));
        plan->healed.remove(sink);
      }
      return Void{};
    });
    Plan times = *plan;
    times.source = source_of_times(found.answers, found.seen, plan->source, group_.arbiters());
    times.healed.add(plan->source);
    const ChildSet old = outdated(found.seen, times);
    plan->healed -= old - copy_times(group_, call, inode, times.source, old);
    unlock_all(content_lock, present);
    const Iatt& stat = found.seen[plan->source]->stat;
    const ChildSet written =
        std::exchange(plan->healed, make_durable(call, inode, stat.type(), plan->healed));
    // A failed sync may have discarded data that the brick had not written back yet.
    if (stat.is_regular() && written != plan->healed)
      blame_unless_last(group_, replicas_, inode, written - plan->healed);
    const ChildSet unhealed = plan->sinks - plan->healed;
    const auto undone =
        is_special(found.seen[plan->source]->stat)
            ? undo(call, inode, {ChangeType::metadata, ChangeType::data}, found.witnesses, unhealed)
            : undo(call, inode, {ChangeType::metadata}, found.witnesses, unhealed);
    outcome = undone && unhealed.empty() ? Healed::healed : Healed::incomplete;
  } else {
    unlock_all(content_lock, present);
  }
  unlock_all(lock, present);
  replicas_.forget(*inode);
  return outcome;
}

/// The sinks that need the source's times. An arbiter's times do not reflect writes.
ChildSet Healer::outdated(const ReplicaStates& seen, const Plan& plan) const {
  const Iatt& right = seen[plan.source]->stat;
  ChildSet outdated;
  if (right.is_regular() && group_.arbiters().contains(plan.source)) return outdated;
  for (const std::size_t sink : plan.healed)
    if (seen[sink]->stat.mtime != right.mtime || seen[sink]->stat.ctime != right.ctime)
      outdated.add(sink);
  return outdated;
}

/// The caller holds the metadata lock. If there is nothing to copy, returns nothing and sets
/// `outcome`.
std::optional<Healer::Plan> Healer::plan_metadata(Call& call, const InodePtr& inode,
                                                  Inspection& found, const HealRequest& request,
                                                  Healed& outcome) {
  const auto direction = this->direction(found, ChangeType::metadata);
  if (!direction) return std::nullopt;
  const auto reply = [&](std::size_t child) -> const Lookup::Reply& {
    return **found.answers[child];
  };
  Plan plan{.present = found.present,
            .source = 0,
            .sources = direction->sources - with_minority_layout(found.answers, direction->sources),
            .sinks = {},
            .healed = {}};
  if (inode->gfid() == trash::folder_gfid)
    plan.sources = with_most_changed_trash(found.answers, plan.sources);
  if (plan.sources.empty()) {
    const ChildSet unfinished = self_accused(found.witnesses, ChangeType::metadata);
    const ChildSet rivals = unfinished == group_.all() ? unfinished : group_.all() - unfinished;
    bool all_alike = true;
    for (const std::size_t child : rivals)
      all_alike = all_alike && have_same_attributes(reply(rivals.front()), reply(child));
    std::optional<std::size_t> winner;
    if (all_alike || group_.options().forced_metadata_heal) winner = rivals.front();
    if (!winner) winner = pick_linkto(found.answers, rivals);
    // File size and mtime do not show whose attributes are right.
    const bool may_ask = request.op == HealOp::none || request.op == HealOp::source_brick;
    if (!winner && may_ask)
      winner = pick_winner(group_.options().favorite_child, request, found.seen, group_.all(),
                           unfinished, ChangeType::metadata);
    outcome = Healed::split_brain;
    if (!winner) {
      reached("replicate heal: metadata is in split brain");
      post_split_brain(*inode, "metadata");
      return std::nullopt;
    }
    if (!make_source(call, inode, ChangeType::metadata, *winner, found.witnesses))
      return std::nullopt;
    found = look(call, Loc::of(inode), request_attributes(), plan.present);
    if (!found.is_complete()) return std::nullopt;
    plan.sources = ChildSet::of(*winner);
  } else if (direction->has_witness(plan.sources)) {
    for (const std::size_t child : ChildSet(plan.sources))
      if (direction->witness[child] != 0) {
        plan.sources = ChildSet::of(child);
        break;
      }
  }
  plan.source = plan.sources.front();
  for (const std::size_t child : plan.present)
    if (child != plan.source &&
        (!plan.sources.contains(child) || !have_same_attributes(reply(plan.source), reply(child))))
      plan.sinks.add(child);
  const bool has_counts = is_due(found.witnesses, ChangeType::metadata, plan.present);
  const bool has_stray_counts = is_special(found.seen[plan.source]->stat) &&
                                is_due(found.witnesses, ChangeType::data, plan.present);
  if (plan.sinks.empty() && has_stray_counts) return plan;
  if (plan.sinks.empty() && !has_counts) {
    outcome = Healed::clean;
    return std::nullopt;
  }
  plan.healed = plan.sinks;
  if (has_counts) return plan;
  // The replicas differ without any blame. Record blame first, in case the heal is interrupted.
  if (!make_source(call, inode, ChangeType::metadata, plan.source, found.witnesses))
    return std::nullopt;
  found = look(call, Loc::of(inode), request_attributes(), plan.present);
  if (!found.is_complete()) return std::nullopt;
  return plan;
}

}  // namespace ashlar::replicate
