// Decides which replicas on unverified bricks to distrust, and blames them.
#include "xlators/cluster/replicate/unverified.h"

#include "core/runtime/invariant.h"
#include "core/runtime/reached.h"
#include "protocol/brick/deleted_files.h"
#include "protocol/recovery/requests.h"
#include "xlators/cluster/common/recovery/ranking.h"
#include "xlators/cluster/replicate/transaction/new_entry.h"

namespace ashlar::replicate {
namespace {

/// The amount by which Judgement::equals are blamed, so that it shows whether any other blame has
/// been added. It is odd, so that no number of clients that add it at once can make the sum zero.
constexpr std::uint32_t blame_of_equals = 65537;

ChildSet unverified_among(const ReplicaStates& seen) {
  return answered(seen).where([&](std::size_t child) { return !seen[child]->brick.is_verified(); });
}

cluster::Ranking ranking_of(const ReplicaStates& seen) {
  if (unverified_among(seen).empty()) return {};
  std::vector<BrickState> states(seen.size());
  for (const std::size_t child : answered(seen)) states[child] = seen[child]->brick;
  return cluster::Ranking(states);
}

/// The rivals have the same rank, so each has everything that was promised. Sizes and times only
/// choose among the states that nothing has promised.
std::size_t best_unverified(const ReplicaStates& seen, ChildSet rivals, ChangeType type) {
  // A sync covers the attributes too, but a replica that misses it is blamed only for the content.
  const Witnesses witnesses = witnesses_of(seen);
  const ChildSet unsynced = type == ChangeType::metadata ? accused(witnesses, ChangeType::data) |
                                                               accused(witnesses, ChangeType::entry)
                                                         : ChildSet();
  const auto rank = [&](std::size_t child) {
    const Iatt& stat = seen[child]->stat;
    // If heal restores a name, it blames the replicas that lack it. The one with the name must then
    // be unblamed. The other replicas could not repair a bad block with a change that they lack.
    return std::tuple(!unsynced.contains(child), stat.nlink > 0,
                      type != ChangeType::data || !seen[child]->has_bad_blocks,
                      type == ChangeType::data ? stat.size : 0, stat.ctime,
                      seen[child]->brick.checkpoint_s);
  };
  std::size_t best = rivals.front();
  for (const std::size_t child : rivals)
    if (rank(child) > rank(best)) best = child;
  return best;
}

/// The counters that the bricks must get.
struct MissingBlame {
  std::array<Counter, children_max> pending{};
  /// What each of them stores for itself. Heal ignores the blame of a replica that blames itself.
  std::array<Counter, children_max> own{};
  ChildSet blamed;  ///< Those with a counter in `pending` that is not zero.
  ChildSet merged;  ///< Those that get the dirty count of a directory whose names are merged.
  bool must_wait = false;
  bool needs_thin_arbiter = false;  ///< Only its record can tell whether some blame is outdated.
};

/// The replicas that heal could take as its source. Where all are blamed, it may still find some.
ChildSet possible_sources(const Group& group, const Witnesses& witnesses, ChangeType type) {
  const ChildSet unblamed = present_in(witnesses) - accused(witnesses, type);
  if (!(unblamed - group.arbiters()).empty()) return unblamed;
  const std::optional<Direction> direction = direction_of(group, witnesses, type);
  return direction ? direction->sources : unblamed;
}

/// Those of `children` that no other replica blames.
ChildSet unblamed_by_others(const Witnesses& witnesses, ChildSet children, ChangeType type) {
  for (const std::size_t witness : present_in(witnesses))
    for (const std::size_t child : children - ChildSet::of(witness))
      if (witnesses[witness]->pending[child][type] != 0) children.remove(child);
  return children;
}

void add_missing_blame(MissingBlame& missing, const Group& group, const ReplicaStates& seen,
                       ChangeType type) {
  const Witnesses witnesses = witnesses_of(seen);
  const ChildSet sources = possible_sources(group, witnesses, type);
  Judgement judgement = judge_unverified(seen, sources, group.arbiters(), type);
  const ChildSet rivals = sources - group.arbiters(), kept = rivals - judgement.distrusted;
  invariant(kept.empty() || ranking_of(seen).best(rivals).contains(kept),
            "no replica overwrites one on a brick that prevails over its own");
  // A dispute must not be stored here. Heal takes two replicas that blame each other for equally
  // good, unless the thin arbiter backs the blame of one.
  if (judgement.is_disputed && group.thin_arbiter() != nullptr) {
    const Vote vote = group.thin_arbiter()->vote();
    missing.needs_thin_arbiter |= vote.leader.empty() && !vote.is_clean;
    judgement.is_disputed = !(vote.leader & judgement.distrusted).empty();
  }
  missing.must_wait = missing.must_wait || judgement.must_wait;
  const auto blame = [&](ChildSet children, ChangeType word) {
    for (const std::size_t child : children) {
      missing.pending[child][word] = 1;
      if (!judgement.is_disputed) missing.own[child][word] = 1;
    }
    missing.blamed |= children;
  };
  blame(judgement.distrusted, type);
  if (type == ChangeType::data && !judgement.is_disputed)
    for (const std::size_t child : judgement.equals)
      missing.pending[child][type] = missing.own[child][type] = blame_of_equals;
  // A power loss can bring back the blame that a replica had for itself before it was healed. Heal
  // would choose such a replica as its source unless the others blame it.
  const ChildSet unverified = unverified_among(seen);
  if (!(sources - unverified - group.arbiters()).empty()) {
    const ChildSet marked = self_accused(witnesses, type);
    blame(unblamed_by_others(witnesses, unverified & marked, type), type);
    // The blame that the others have may be a client's, which withdraws it if its change fails.
    blame(unverified - marked - (type == ChangeType::data ? group.arbiters() : ChildSet()), type);
  }
  if (type != ChangeType::entry) return;
  // On a directory the data word asks heal to compare all names, not only those in the index of
  // changed names. An unverified brick may have lost other names, and entries of that index.
  if (group.options().granular_entry_heal && !sources.empty())
    blame((unverified_among(seen) - judgement.merged) - accused(witnesses, ChangeType::data),
          ChangeType::data);
  if (!has_dirty(witnesses, ChangeType::data)) missing.merged = judgement.merged;
}

MissingBlame find_missing_blame(const Group& group, const ReplicaStates& seen) {
  MissingBlame missing;
  if (!has_unverified(seen)) return missing;
  const Iatt& stat = seen[answered(seen).front()]->stat;
  add_missing_blame(missing, group, seen, ChangeType::metadata);
  if (stat.is_regular()) add_missing_blame(missing, group, seen, ChangeType::data);
  if (stat.is_dir()) add_missing_blame(missing, group, seen, ChangeType::entry);
  return missing;
}

}  // namespace

bool has_unverified(const ReplicaStates& seen) { return !unverified_among(seen).empty(); }

ChildSet outranked_reverted(const ReplicaStates& seen, ChildSet arbiters, ChangeType type) {
  const ChildSet reverted = ranking_of(seen).reverted();
  if (reverted.empty()) return {};
  Witnesses others = witnesses_of(seen);
  for (const std::size_t child : reverted) others[child].reset();
  return (present_in(others) - arbiters - accused(others, type)).empty() ? ChildSet() : reverted;
}

Judgement judge_unverified(const ReplicaStates& seen, ChildSet candidates, ChildSet arbiters,
                           ChangeType type) {
  if (type == ChangeType::data) candidates -= arbiters;
  const cluster::Ranking ranking = ranking_of(seen);
  const ChildSet unverified = candidates & ranking.unverified();
  // An arbiter never decides against the replicas with data: its names may lead to no data.
  const ChildSet rivals = candidates - arbiters;
  if (unverified.empty() || rivals.empty()) return {};
  if (!unverified.contains(rivals)) return {.distrusted = unverified};
  if (const ChildSet reverted = candidates & outranked_reverted(seen, arbiters, type);
      !reverted.empty()) {
    reached("replicate: a reverted replica yields to one that is unverified or blamed");
    Judgement judgement = judge_unverified(seen, candidates - reverted, arbiters, type);
    judgement.distrusted |= reverted;
    judgement.is_disputed = reverted.contains(rivals);
    return judgement;
  }
  if (const ChildSet outlived = candidates & ranking.below(ranking.best(rivals).front());
      !outlived.empty()) {
    reached("replicate: a replica yields to one whose brick has outlived its own");
    Judgement judgement = judge_unverified(seen, candidates - outlived, arbiters, type);
    judgement.distrusted |= outlived;
    return judgement;
  }
  // Once a second brick has lost power, and no later than this one, the rival has all that is
  // promised. Otherwise the choice between two unverified replicas would itself cause a wait.
  const bool is_behind = ranking.rank_of(rivals.front()) > lost_power_rank;
  if (rivals.size() == 1 && (ranking.unverified().size() == 1 || is_behind)) {
    const ChildSet down = seen[rivals.front()]->down - arbiters;
    if (!(down - accused(witnesses_of(seen), type)).empty())
      return {.distrusted = candidates, .must_wait = true};
  }
  if (type == ChangeType::entry) return {.merged = candidates};
  const ChildSet others = candidates - ChildSet::of(best_unverified(seen, rivals, type));
  return {.distrusted = others, .equals = others - ranking.reverted()};
}

ChildSet equals_after_power_loss(const ReplicaStates& seen, ChildSet arbiters, std::size_t chosen) {
  constexpr ChangeType type = ChangeType::data;
  const Witnesses witnesses = witnesses_of(seen);
  const ChildSet replicas = answered(seen) - arbiters - with_loss(seen);
  const ChildSet blamed = accused(witnesses, type);
  const ChildSet recorded = (replicas & blamed).where([&](std::size_t child) {
    return std::ranges::all_of(witnesses, [&](const std::optional<Witness>& witness) {
      return !witness || witness->pending[child][type] % blame_of_equals == 0;
    });
  });
  return (recorded | judge_unverified(seen, replicas - blamed, arbiters, type).equals) -
         ranking_of(seen).below(chosen);
}

bool are_names_in_doubt(const ReplicaStates& seen, ChildSet arbiters) {
  const ChildSet good = answered(seen) - accused(witnesses_of(seen), ChangeType::entry);
  const ChildSet deciding = (good - arbiters).empty() ? good : good - arbiters;
  return !deciding.empty() && unverified_among(seen).contains(deciding);
}

bool needs_name_recovery(const ReplicaStates& seen, ChildSet arbiters) {
  const ChildSet verified = answered(seen) - unverified_among(seen) - arbiters;
  return are_names_in_doubt(seen, arbiters) ||
         (seen.size() > 2 && verified.size() == 1 && !(with_power_loss(seen) - arbiters).empty());
}

ChildSet with_power_loss(const ReplicaStates& seen) { return ranking_of(seen).with_power_loss(); }

ChildSet with_names_in_doubt(const ReplicaStates& seen, ChildSet arbiters) {
  const ChildSet good = answered(seen) - accused(witnesses_of(seen), ChangeType::entry);
  if (are_names_in_doubt(seen, arbiters)) return good | (answered(seen) & arbiters);
  const ChildSet lost_power = with_power_loss(seen);
  const bool may_overrule =
      needs_name_recovery(seen, arbiters) && lost_power.size() * 2 > seen.size();
  return may_overrule ? lost_power : ChildSet();
}

bool is_blame_missing(const Group& group, const ReplicaStates& seen) {
  const MissingBlame missing = find_missing_blame(group, seen);
  return missing.must_wait || !missing.blamed.empty() || !missing.merged.empty();
}

Result<Void> blame_unverified(Group& group, const InodePtr& inode, const ReplicaStates& seen,
                              BlameSync sync) {
  MissingBlame missing = find_missing_blame(group, seen);
  if (missing.needs_thin_arbiter) {
    group.thin_arbiter()->inquire();
    missing = find_missing_blame(group, seen);
  }
  if (missing.needs_thin_arbiter)
    return group.raise(Errno::notconn,
                       "a brick has gone back in time, and only the thin arbiter can tell whether "
                       "its replica is the good one; start the thin arbiter");
  if (missing.must_wait)
    return group.raise(Errno::notconn,
                       "the only replica that is up is on a brick that stopped uncleanly; start "
                       "or replace the bricks that are down");
  // Counters of zero change nothing, but make a brick restore a lost entry of its index.
  Xattrop op{
      .loc = Loc::of(inode), .dict = group.names().zeros(), .xdata = keeping_name_index(*inode)};
  for (const std::size_t child : missing.blamed)
    group.names().set_pending(op.dict, child, missing.pending[child]);
  if (sync == BlameSync::with_next_checkpoint) op.xdata.set_int(recovery_keys::skip_sync, 1);
  Counter dirty;
  dirty[ChangeType::entry] = dirty[ChangeType::data] = 1;
  Xattrop merging = op;
  group.names().set_dirty(merging.dict, dirty);
  Shield shield;
  Call call = deleted_files::reaching({.pid = pids::self_heal});
  // The distrusted replicas blame themselves too, for clients that later reach no other brick. They
  // do so last: heal can choose a replica as its source that only blames itself.
  const ChildSet present = answered(seen);
  for (const ChildSet children : {present - missing.blamed, present & missing.blamed}) {
    const Answers<Xattrop> answers = group.ask_all<Xattrop>(children, [&](std::size_t child) {
      Xattrop own = missing.merged.contains(child) ? merging : op;
      group.names().set_pending(own.dict, child, missing.own[child]);
      return group.wind(child, call, own);
    });
    if ((succeeded(answers) | without_object(answers)) != children)
      return std::unexpected(most_relevant_error(answers));
  }
  return Void{};
}

}  // namespace ashlar::replicate
