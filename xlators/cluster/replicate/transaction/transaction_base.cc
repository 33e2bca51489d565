// Locks the objects of a change, finds out which children count, and blames the others.
#include "xlators/cluster/replicate/transaction/transaction_base.h"

#include "xlators/cluster/common/identity.h"
#include "xlators/cluster/replicate/transaction/removed_directory.h"

namespace ashlar::replicate {

// --- Locks ---------------------------------------------------------------------------------------

Result<ChildSet> TransactionBase::may_begin() {
  const ChildSet up = group_.up();
  if (up.empty() || !group_.seek_quorum(up)) return group_.raise(Errno::notconn);
  if (group_.options().consistent_io && up != group_.all())
    return group_.raise(Errno::notconn, "consistent-io is on and a brick is down");
  return up;
}

Result<Void> TransactionBase::assess_replicas(const std::vector<Lockee>& lockees, ChildSet up) {
  for (const Lockee& lockee : lockees) {
    if (lockee.uses_changelog) {
      TRY(const ChildSet good, replicas_.good_for(type_, call_, lockee.inode));
      behind_ |= up - good - group_.arbiters();
    } else if (!pending_heal_.empty()) {
      heal_removed_directory(lockee.inode);
    }
  }
  return Void{};
}

void TransactionBase::heal_removed_directory(const InodePtr& directory) {
  constexpr int tries_max = 100;
  for (int i = 0; i < tries_max; ++i) {
    const auto good = replicas_.good_now(ChangeType::entry, call_, directory);
    if (!good || is_quorum((*good | group_.arbiters()) & group_.up())) return;
    if (!replicas_.heal_first || !replicas_.heal_first(ChangeType::entry, call_, directory)) return;
  }
}

bool TransactionBase::heal_prerequisites(const std::vector<Loc>& prerequisites) {
  if (!replicas_.heal_if_missing) return false;
  // If heal removes the name instead, the next attempt finds that it is absent.
  return std::ranges::all_of(prerequisites, [&](const Loc& loc) {
    return replicas_.heal_if_missing(call_, loc) || loc.is_named();
  });
}

Result<Void> TransactionBase::lock(std::vector<Lockee> lockees) {
  for (Lockee& lockee : lockees) {
    if (with_lock_) lockee.change = &*with_lock_;
    TRY(EagerLocks::LockRef ref, locks_.acquire(lockee, call_));
    refs_.push_back(std::move(ref));
  }
  return Void{};
}

Result<Void> TransactionBase::pre_op() {
  agree_on_members();
  for (auto& ref : refs_)
    if (ref.uses_changelog) {
      TRY(const ChildSet stale, replicas_.distrust_unverified(type_, call_, ref.held->inode()));
      ref.held->distrust(stale);
      TRY(ref.has_recorded_names, ref.held->pre_op(ref.index_names));
    }
  agree_on_members();
  return Void{};
}

void TransactionBase::release_locks() {
  for (EagerLocks::LockRef& ref : refs_) locks_.release(std::move(ref), ends_locks_);
  refs_.clear();
}

// --- Members and good replicas -------------------------------------------------------------------

ChildSet TransactionBase::members() const {
  ChildSet members = group_.all();
  for (const auto& ref : refs_) members &= ref.held->members();
  return members;
}

bool TransactionBase::is_quorum(ChildSet children) const {
  return is_sole_holder(children) || (!children.empty() && group_.quorum().is_met(children));
}

bool TransactionBase::is_sole_holder(ChildSet children) const {
  return refs_.size() == 1 && group_.is_sole_holder(children, *refs_.front().held->inode());
}

bool TransactionBase::seek_quorum(ChildSet children) {
  return is_sole_holder(children) ||
         (!children.empty() && group_.seek_quorum(children) && members().contains(children));
}

void TransactionBase::agree_on_members() {
  const ChildSet agreed = members();
  for (auto& ref : refs_) ref.held->exclude(ref.held->members() - agreed);
}

ChildSet TransactionBase::good_of(const EagerLocks::LockRef& ref) const {
  const bool is_known = ref.uses_changelog && ref.held->good();
  return (is_known ? *ref.held->good() : group_.all()) - group_.arbiters();
}

ChildSet TransactionBase::good() const {
  ChildSet good = group_.all();
  for (const auto& ref : refs_) good &= good_of(ref);
  return good;
}

bool TransactionBase::is_on_good_replicas(ChildSet done) const {
  return std::ranges::none_of(refs_,
                              [&](const auto& ref) { return (good_of(ref) & done).empty(); });
}

bool TransactionBase::has_good_replica(ChildSet children) {
  children &= good();
  if (children.empty() || !behind_.contains(children)) return !children.empty();
  return !(children & assess_again()).empty();
}

bool TransactionBase::is_rightly_denied(ChildSet denied, ChildSet done) {
  if (done.empty() || ((good() - behind_) & denied).empty()) return false;
  forget_what_is_readable();
  return std::ranges::any_of(refs_, [&](const auto& ref) {
    const auto judges = replicas_.good_now(ChangeType::metadata, call_, ref.held->inode());
    return judges && (*judges & done).empty() && !(*judges & denied).empty();
  });
}

bool TransactionBase::have_missed_names(ChildSet ok, ChildSet refusers) {
  if (type_ != ChangeType::entry) return false;
  const ChildSet current = assess_again();
  return (current & ok).empty() && !(current & refusers).empty();
}

ChildSet TransactionBase::assess_again() {
  forget_what_is_readable();
  ChildSet current = group_.all();
  for (const auto& ref : refs_)
    if (ref.uses_changelog)
      current &= replicas_.good_now(type_, call_, ref.held->inode()).value_or(ChildSet());
  return current;
}

void TransactionBase::forget_what_is_readable() {
  for (auto& ref : refs_) replicas_.forget(*ref.held->inode());
}

void TransactionBase::forget_outdated_assessments() {
  for (const auto& ref : refs_) {
    if (!is_quorum(members()) || !(good_of(ref) & members()).empty()) continue;
    lacks_good_replica_ = true;
    ref.held->close();
    replicas_.forget(*ref.held->inode());
  }
}

Result<Void> TransactionBase::exclude_stale_for_rmdir() {
  for (const auto& ref : refs_) {
    if (ref.uses_changelog) continue;
    const InodePtr directory = ref.held->inode();
    // A child that lacked the directory while another client was creating it is not stale.
    const InodeState* known = replicas_.find_state(*directory);
    const bool seems_whole = !known || (known->readable.data | group_.arbiters()) == group_.all();
    if (members() != group_.all() || !seems_whole) replicas_.forget(*directory);
    const auto good = replicas_.good_now(ChangeType::entry, call_, directory);
    if (!good) {
      TRY_VOID(check_alike_empty(group_, call_, directory, members()));
      continue;
    }
    const ChildSet behind = members() - *good - group_.arbiters();
    // After a power loss of two bricks, both can count as stale although they lack nothing.
    if (!behind.empty() && members() == group_.all() && !is_quorum(members() - behind)) {
      TRY_VOID(check_alike_empty(group_, call_, directory, members()));
      continue;
    }
    if (!behind.empty()) TRY_VOID(leave_out(behind));
    if (may_have_different_entries(group_, replicas_, call_, directory, members()))
      TRY_VOID(check_alike_empty(group_, call_, directory, members()));
  }
  return Void{};
}

Result<Void> TransactionBase::find_name_to_remove(const Loc& name, bool is_rename) {
  const ChildSet targets = members();
  ChildSet known = targets - behind_;
  for (const auto& ref : refs_)
    if (ref.uses_changelog && ref.held->good()) known &= *ref.held->good();
  const auto has_doubt = [](const auto& ref) { return ref.held->has_found_doubt(); };
  if (is_quorum(known) && (!is_rename || std::ranges::none_of(refs_, has_doubt))) return Void{};
  Lookup look{.loc = name};
  const Gfid wanted = look.loc.inode ? look.loc.gfid() : Gfid::null();
  look.loc.inode = {};
  const auto answers = group_.wind_all(targets, call_, look);
  ChildSet having;
  for (const std::size_t child : succeeded(answers))
    if (wanted.is_null() || (*answers[child])->stat.gfid == wanted) having.add(child);
  if (is_quorum(known)) {
    if (is_quorum(without_object(answers))) return Void{};
    having = most_alike(succeeded(answers),
                        [&](std::size_t child) { return identity_of((*answers[child])->stat); });
  }
  if (having.empty() || is_quorum(having)) return Void{};
  return group_.raise(Errno::notconn,
                      "too few of the reachable bricks have this name; it needs heal");
}

// --- Blame ---------------------------------------------------------------------------------------

Result<Void> TransactionBase::leave_out(ChildSet children) {
  for (const auto& ref : refs_) ref.held->exclude(children);
  if (!seek_quorum(members())) return group_.raise(Errno::notconn);
  TRY_VOID(record_names());
  for (const auto& ref : refs_)
    if (ref.uses_changelog) TRY_VOID(ref.held->fail(children));
  return Void{};
}

Result<bool> TransactionBase::exclude_failed(ChildSet ok, ChildSet behind) {
  if (ok != group_.all()) pending_heal_ |= ok;
  const auto has_unblamed = [](const auto& ref) {
    return ref.uses_changelog && ref.held->has_unblamed();
  };
  if (behind.empty() && std::ranges::none_of(refs_, has_unblamed)) return false;
  forget_what_is_readable();
  for (auto& ref : refs_) ref.held->exclude(behind);
  if (!seek_quorum(ok & members())) return group_.raise(Errno::notconn);
  return true;
}

Result<Void> TransactionBase::blame_failed(ChildSet ok, ChildSet behind, bool needs_blame) {
  if (ok != group_.all()) TRY_VOID(record_names());
  if (needs_blame)
    for (auto& ref : refs_)
      if (ref.uses_changelog) TRY_VOID(ref.held->fail(behind));
  if (!seek_quorum(ok & members())) return group_.raise(Errno::notconn);
  return Void{};
}

bool TransactionBase::blame_overruled(ChildSet others, ChildSet refused) {
  forget_what_is_readable();
  // The others index the names too, in case the blame cannot be recorded. A child that fails
  // here drops out of the lock, which the blame then finds.
  for (auto& ref : refs_) (void)record_names(ref);
  for (auto& ref : refs_) ref.held->exclude(group_.all() - refused);
  ChildSet left = refused;
  for (auto& ref : refs_) {
    const bool is_blamed = !ref.uses_changelog || ref.held->fail(others);
    // A directory that is gone needs no changelog.
    if (is_blamed)
      left &= ref.held->members();
    else if (!replicas_.is_gone(call_, ref.held->inode()))
      return false;
  }
  return is_quorum(left);
}

void TransactionBase::leave_in_doubt() {
  forget_what_is_readable();
  for (auto& ref : refs_) {
    if (!ref.uses_changelog) continue;
    (void)record_names(ref);  // the caller gets an error in any case
    ref.held->leave_in_doubt();
  }
}

Result<Void> TransactionBase::record_names() {
  for (auto& ref : refs_) TRY_VOID(record_names(ref));
  return Void{};
}

Result<Void> TransactionBase::record_names(EagerLocks::LockRef& ref) {
  if (!ref.uses_changelog || std::exchange(ref.has_recorded_names, true)) return Void{};
  return ref.held->record_names(ref.index_names);
}

void TransactionBase::record_missed_change(ChildSet done) {
  for (const auto& ref : refs_) {
    if (ref.held->type() == ChangeType::metadata) continue;
    MissedChanges& missed = *group_.missed_changes(*ref.held->inode());
    missed.add(group_.all() - done);
    missed.set_sinks(done - (good_of(ref) - behind_) - group_.arbiters());
  }
}

}  // namespace ashlar::replicate
