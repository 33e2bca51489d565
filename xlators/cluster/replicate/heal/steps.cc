// Locks the replicas of an object for a heal, and reads their state.
#include "xlators/cluster/replicate/heal/steps.h"

#include <mutex>

#include "protocol/brick/deleted_files.h"
#include "protocol/fops/gone.h"
#include "xlators/cluster/replicate/transaction/new_entry.h"
#include "xlators/cluster/replicate/unverified.h"

namespace ashlar::replicate {

/// A brick drops heal's locks with the connection, and clients can then change what heal has
/// examined. The requests of this call therefore fail on a connection that is made later.
Call HealSteps::own_call(const Call& caller) const {
  Call call;
  call.locks_since = group_.lane().now();
  // Heal info changes nothing.
  call.pid = caller.pid == pids::heal_info ? caller.pid : pids::self_heal;
  call.priority = Priority::least;
  return deleted_files::reaching(call, deleted_files::reaches(caller));
}

/// A client must be able to heal the files that it has open, even if they are deleted.
Call HealSteps::own_call(const Call& caller, const Inode& object) const {
  const bool is_in_use = !group_.options().is_heal_daemon && object.open_fds() > 0;
  return deleted_files::reaching(own_call(caller), is_in_use && !object.is_dir());
}

/// The children that a heal works with until its end; empty if too few are up. An operator's
/// request needs all children.
ChildSet HealSteps::present(const HealRequest& request) const {
  const ChildSet up = group_.up();
  const bool is_enough =
      request.op == HealOp::none ? group_.quorum().may_heal(up) : up == group_.all();
  return is_enough ? up : ChildSet();
}

/// Returns true if all of `present` granted the lock. With `breaks_ties`, a healer gives up if it
/// got less than half of them, or exactly half without the first child.
/// cost  as wait_lock. Suspends.
bool HealSteps::lock_all(BrickLock& lock, ChildSet present, bool breaks_ties) {
  Shield shield;
  const Sessions sessions = group_.sessions();
  lock.call.locks_since = group_.lane().now();  // undo() can send its update with this call
  LockOutcome outcome = try_lock(group_, lock, present);
  const std::size_t twice = outcome.granted.size() * 2;
  const bool is_winner = twice > present.size() ||
                         (twice == present.size() && outcome.granted.contains(present.front()));
  if (!outcome.refused.empty() && (is_winner || !breaks_ties) && group_.up().contains(present)) {
    unlock(group_, lock, outcome.granted);
    outcome = wait_lock(group_, lock, present);
  }
  // A child that reconnects while heal waits for another one has dropped the lock again.
  if (group_.same_session(outcome.granted, sessions) == present) return true;
  unlock(group_, lock, outcome.granted);
  return false;
}

void HealSteps::unlock_all(BrickLock& lock, ChildSet present) {
  Shield shield;
  unlock(group_, lock, present);
}

/// Runs `work`, which copies times, under the metadata lock. The caller's data or entry lock does
/// not exclude a client that sets the times, and heal would undo that change on the sinks. Returns
/// false if the lock was not granted.
/// cost  2 round trips, and that of `work`. Suspends.
bool HealSteps::with_times_locked(const Call& call, const InodePtr& inode, ChildSet present,
                                  const std::function<void()>& work) {
  locks_.close(*inode, ChangeType::metadata);
  BrickLock lock = BrickLock::make(group_, inode, Extent::whole(ChangeType::metadata), call);
  if (!lock_all(lock, present, false)) return false;
  work();
  unlock_all(lock, present);
  return true;
}

/// Heal decides by blame alone, so replicas on unverified bricks are blamed first. Where that
/// fails, the result is incomplete and heal waits.
/// cost  1 round trip; 3 more to blame. Suspends.
Inspection HealSteps::look(Call& call, const Loc& loc, const Dict& more, ChildSet present) {
  Inspection found = look_once(call, loc, more, present);
  if (loc.is_named() || call.pid == pids::heal_info || !is_blame_missing(group_, found.seen))
    return found;
  const Result<Void> blamed = blame_unverified(group_, loc.inode, found.seen, BlameSync::at_once);
  if (blamed) return look_once(call, loc, more, present);
  for (const std::size_t child : answered(found.seen)) {
    if (found.seen[child]->brick.is_verified()) continue;
    found.answers[child].emplace(std::unexpected(blamed.error()));
    found.seen[child].reset();
    found.witnesses[child].reset();
  }
  return found;
}

/// cost  1 round trip. Suspends.
Inspection HealSteps::look_once(Call& call, const Loc& loc, const Dict& more, ChildSet present) {
  Lookup op{.loc = loc, .xdata = more};
  replicas_.request(op.xdata);
  return evaluate(group_.wind_all(present, call, op), present);
}

/// The lookups must have had the questions of GoodReplicas::request(). May suspend.
Inspection HealSteps::evaluate(Answers<Lookup> answers, ChildSet present) {
  Inspection found{.present = present,
                   .answers = std::move(answers),
                   .seen = ReplicaStates(group_.size()),
                   .witnesses = {}};
  for (const std::size_t child : succeeded(found.answers))
    found.seen[child] = replicas_.read(found.answers, child);
  found.witnesses = witnesses_of(found.seen);
  ThinArbiter* arbiter = group_.thin_arbiter();
  if (arbiter == nullptr) return found;
  // If the replicas blame each other, only a thin arbiter knows whose changes were acknowledged.
  if (accused(found.witnesses, ChangeType::data) == group_.all() ||
      accused(found.witnesses, ChangeType::metadata) == group_.all())
    arbiter->inquire(true);
  return found;
}

/// cost  1 round trip. Suspends.
Inspection HealSteps::look_at_name(Call& call, const Loc& place, ChildSet present) {
  Dict xdata;
  xdata.set_int(keys::gfidless_lookup, 1);
  xdata.set_int(keys::mdata, 1);
  return look(call, place, xdata, present);
}

/// Returns nothing if the sources cannot be determined, or not until more children are up.
std::optional<Direction> HealSteps::direction(const Inspection& found, ChangeType type) const {
  if (found.present == group_.all()) return direction_of(group_, found.witnesses, type);
  return find_direction_among(found.present, found.witnesses, type, group_.arbiters());
}

/// The replicas in `torn` that a client could regard as good, because it may reach a quorum in
/// which no child blames them.
ChildSet HealSteps::readable_by_mistake(ChildSet torn, const Witnesses& witnesses,
                                        ChangeType type) const {
  ChildSet readable_by_mistake;
  for (const std::size_t child : torn) {
    ChildSet silent;
    for (const std::size_t other : group_.all())
      if (!witnesses[other] || witnesses[other]->pending[child][type] == 0) silent.add(other);
    // The child may get the vote later.
    if (group_.quorum().is_arbitrated() ? silent.contains(child) : group_.quorum().is_met(silent))
      readable_by_mistake.add(child);
  }
  return readable_by_mistake;
}

/// The changelog with which heal creates a replica. The replica blames itself from the start, so
/// that a client that asked the other children before they blamed it does not take it for a good,
/// empty replica. It also repeats the good replicas' blame of others: the child's previous replica
/// may have held that blame, and a quorum must keep it.
Dict HealSteps::first_counters(std::size_t child, const Inspection& found, ChildSet having) const {
  Dict counters;
  const std::uint32_t type = found.seen[having.front()]->stat.type();
  group_.names().set_pending(counters, child, counter_for_new(group_, type));
  Witnesses witnesses(group_.size());
  for (const std::size_t one : having) witnesses[one] = found.witnesses[one];
  // A child that lacks this name may have a stale replica under another.
  for (const std::size_t other : group_.all() - ChildSet::of(child)) {
    Counter blame;
    for (const ChangeType word : all_types)
      for (const std::size_t good : having - accused(witnesses, word))
        if (witnesses[good]->pending[other][word] != 0) blame[word] = 1;
    if (!blame.is_zero()) group_.names().set_pending(counters, other, blame);
  }
  return counters;
}

/// The brick's index of the directory's changed names, itself a directory; null if there is none.
Result<InodePtr> HealSteps::changed_names(Call& call, const InodePtr& directory,
                                          std::size_t child) {
  TRY(const Getxattr::Reply found,
      group_.wind(child, call,
                  Getxattr{.loc = Loc::of(group_.inodes().root()),
                           .name_ = std::string(index_keys::changes_list.text)}));
  const auto gfid = found.dict.get_gfid(index_keys::changes_list);
  if (!gfid || gfid->is_null())
    return group_.raise(Errno::io, "the brick has no index of changed names");
  const InodePtr index = group_.inodes().intern(*gfid, S_IFDIR);
  const Lookup look{.loc = Loc::of(index, directory->gfid().text())};
  TRY(const auto list, unless_gone(group_.wind(child, call, look)));
  return list ? group_.inodes().intern(list->stat) : InodePtr();
}

/// Whether the child's index of changed names lists the name.
/// cost  3 round trips. Suspends.
Result<bool> HealSteps::is_name_indexed(Call& call, std::size_t child, const Loc& place) {
  if (!group_.options().granular_entry_heal) return true;
  TRY(const InodePtr index, changed_names(call, place.parent, child));
  if (!index) return false;
  TRY(const auto entry,
      unless_gone(group_.wind(child, call, Lookup{.loc = Loc::of(index, place.name)})));
  return entry.has_value();
}

/// As NameAgreement::covered_by_records(), but concurrent heals share a question. It must have been
/// sent after the caller arrived, because the caller's lookups can have ended the coverage.
Result<ChildSet> HealSteps::covered_by_records(ChildSet present) {
  const std::uint64_t asked_before = coverage_.asked;
  const std::lock_guard turn(coverage_.turn);
  if (coverage_.answered <= asked_before || coverage_.children != present) {
    ++coverage_.asked;
    TRY(coverage_.covered, name_agreement_.covered_by_records(present));
    coverage_.answered = coverage_.asked;
    coverage_.children = present;
  }
  return coverage_.covered;
}

}  // namespace ashlar::replicate
