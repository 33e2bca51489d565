// The life of one lock: lock, pre-op, blame, post-op, unlock. transaction.h sends the changes.
#include "xlators/cluster/replicate/transaction/held_lock.h"

#include <mutex>

#include "core/runtime/invariant.h"
#include "core/runtime/reached.h"
#include "protocol/compound_keys.h"
#include "protocol/recovery/requests.h"
#include "xlators/cluster/replicate/failed_sync.h"
#include "xlators/cluster/replicate/keys.h"
#include "xlators/cluster/replicate/transaction/new_entry.h"

namespace ashlar::replicate {

HeldLock::HeldLock(Group& group, GoodReplicas& replicas, BrickLock lock, Plan plan)
    : SharedLock(std::move(lock)), group_(group), replicas_(replicas), plan_(plan) {}

ChildSet HeldLock::members() const { return group_.same_session(locked_ - failed_, sessions_); }

Result<Void> HeldLock::check_quorum() const {
  const ChildSet left = members();
  if (group_.is_quorum(left, *inode())) return Void{};
  const ChildSet willing = group_.all() - refusing_;
  if (willing.empty() || !group_.quorum().is_met(willing)) return std::unexpected(refusal_);
  return group_.raise(Errno::notconn);
}

void HeldLock::record_refusals(const Answers<Xattrop>& answers) {
  for (const std::size_t child : with_disk_error(answers)) {
    refusing_.add(child);
    refusal_ = answers[child]->error();
  }
}

/// Returns ESTALE if a quorum lacks the object, so that distribute looks for it elsewhere.
Result<Void> HeldLock::check_there(ChildSet lacking) const {
  Result<Void> enough = check_quorum();
  const bool is_gone = !lacking.empty() && group_.quorum().is_met(lacking);
  if (!enough && is_gone) return group_.raise(Errno::stale);
  return enough;
}

/// Returns the bricks' own error if full or read-only disks alone have cost the quorum.
Result<Void> HeldLock::check_pre_op(const Answers<Xattrop>& answers) const {
  const ChildSet lacking = without_object(answers);
  Result<Void> enough = check_there(lacking);
  const Error error = most_relevant_error(answers);
  const ChildSet refusing = failed_with(answers, error.code) - lacking;
  if (!enough && error != Errno::notconn && !group_.quorum().is_met(group_.all() - refusing))
    return std::unexpected(error);
  return enough;
}

// --- Lock ---------------------------------------------------------------------------------------

void HeldLock::prepare_request() {
  invariant(locked_.empty() && dirty_on_.empty(), "a held lock is not requested again");
  sessions_ = group_.sessions();
  generation_ = group_.generation();
  if (type() != ChangeType::data) return;
  lock_.counters = lock_.undo = group_.names().zeros();
  group_.names().set_dirty(lock_.counters, Counter::of(type(), 1));
  group_.names().set_dirty(lock_.undo, Counter::of(type(), 1).negated());
}

void HeldLock::request_with_create(Create& op) {
  prepare_request();
  compound_keys::add_lock(op.xdata, lock_.domain, lock_.call.lk_owner);
  Dict mark;
  group_.names().set_dirty(mark, Counter::of(type(), 1));
  compound_keys::add(op.xdata, compound_keys::count, mark);
}

void HeldLock::adopt_created(const Answers<Create>& answers) {
  pre_op_replies_ = Answers<Xattrop>(group_.size());
  for (const std::size_t child : succeeded(answers)) {
    const Dict& xdata = (*answers[child])->xdata;
    if (xdata.get_int(compound_keys::lock).value_or(0) == 0) continue;
    locked_.add(child);
    pre_op_replies_[child].emplace();  // a new file has no blame yet
  }
  dirty_on_ = locked_;
  is_from_creation = true;
  began_at_ = last_use = group_.lane().now();
}

void HeldLock::request_first(Dict& xdata) {
  prepare_request();
  request_lock_first(xdata, lock_);
}

void HeldLock::adopt(ChildSet granted) {
  locked_ = granted;
  began_at_ = last_use = group_.lane().now();
}

void HeldLock::adopt_first(ChildSet granted) {
  adopt(granted);
  is_from_creation = true;
  known_names.complete({});
}

Result<Void> HeldLock::begin(SetattrWithLock* change) {
  prepare_request();
  LockOutcome outcome = change           ? change->lock(lock_)
                        : plan_.gives_up ? try_lock(group_, lock_, group_.up())
                                         : wait_lock(group_, lock_, group_.up());
  const bool has_waited = change == nullptr && !plan_.gives_up;
  const ChildSet returned = group_.up() - group_.same_session(group_.up(), sessions_);
  if (has_waited && !returned.empty()) {
    // Otherwise that brick would miss the changes, although other clients may rely on it by now.
    reached("replicate: a lock is requested again, because a brick has connected meanwhile");
    for (const std::size_t child : returned& succeeded(outcome.counted))
      outcome.counted[child].reset();  // a restart may have lost the count
    undo_lock(group_, lock_, outcome);
    prepare_request();
    outcome = wait_lock(group_, lock_, group_.up());
  }
  locked_ = outcome.granted;
  began_at_ = last_use = group_.lane().now();
  const bool has_quorum = replicas_.has_quorum(lock_.call, inode(), members(),
                                               group_.up() - members() - outcome.refused);
  const bool has_lost_child = !outcome.unreachable.empty() || members() != locked_;
  if (!has_quorum && has_lost_child && outcome.lacking.empty()) group_.seek_quorum(members());
  Result<Void> begun = check_there(outcome.lacking);
  // Bricks reject the descriptor if it has lost a POSIX lock, which no reconnection can change.
  // A brick that merely lacks the file accepts the descriptor again after heal.
  const bool awaits_heal = outcome.error.xdata.contains(missing_file::key) && !locked_.empty();
  const bool is_fd_bad = outcome.error == Errno::badfd && !awaits_heal &&
                         group_.quorum().is_met(group_.up() - locked_ - outcome.unreachable);
  if (!begun && begun.error() == Errno::notconn && (is_fd_bad || is_disk_error(outcome.error.code)))
    begun = std::unexpected(outcome.error);
  if (!outcome.refused.empty()) begun = group_.raise(Errno::again);
  if (outcome.error == Errno::nosys)
    begun =
        group_.raise(Errno::nosys, "a brick has no features/locks: add it to the brick's graph");
  if (begun) {
    dirty_on_ = succeeded(outcome.counted);
    pre_op_replies_ = std::move(outcome.counted);
    return begun;
  }
  undo_lock(group_, lock_, outcome);
  locked_ = {};
  return begun;
}

// --- Pre-op and blame ----------------------------------------------------------------------------

bool HeldLock::needs_pre_op() const {
  if (type() == ChangeType::data) return true;
  return !group_.options().optimistic || members() != group_.all();
}

bool HeldLock::indexes_names() const {
  return type() == ChangeType::entry && group_.options().granular_entry_heal;
}

Answers<Xattrop> HeldLock::xattrop(ChildSet targets, const Dict& counters, const Dict& xdata,
                                   bool is_last) {
  Answers<Xattrop> answers = group_.ask_all<Xattrop>(targets, [&](std::size_t child) {
    Result<DictReply> reply = cluster::update_counters(
        group_, child, lock_, counters, keeping_name_index(*inode(), xdata), is_last);
    if (reply || reply.error() != Errno::stale || lock_.fd || !may_be_unlinked_) return reply;
    return group_.wind(child, lock_.call, xattrop_of_unlinked(inode(), counters));
  });
  record_refusals(answers);
  lacking_ |= without_object(answers);
  return answers;
}

/// Adds the names to the index of changed names, and returns the targets that recorded all of them.
ChildSet HeldLock::add_names(ChildSet targets, std::span<const std::string> names) {
  for (const std::string& entry : names) {
    Dict xdata;
    xdata.set_text(index_keys::entry_create, entry);
    targets &= succeeded(xattrop(targets, group_.names().zeros(), xdata));
    has_unindexed_name_ |= targets.empty();
  }
  names_.insert(names_.end(), names.begin(), names.end());
  return targets;
}

Result<Void> HeldLock::record_names(const std::vector<std::string>& names) {
  if (!indexes_names()) return Void{};
  std::lock_guard turn(xattrop_mutex_);
  const ChildSet targets = members();
  exclude(targets - add_names(targets, names));
  return check_quorum();
}

Result<bool> HeldLock::pre_op(const std::vector<std::string>& names) {
  group_.seek_quorum(members(), *inode());
  TRY_VOID(check_quorum());
  if (!needs_pre_op()) return false;
  std::lock_guard turn(xattrop_mutex_);
  TRY_VOID(check_quorum());
  const ChildSet targets = members();
  const bool is_marked = dirty_on_.contains(targets) && pre_op_replies_.empty();
  std::span<const std::string> wanted;
  if (indexes_names()) wanted = names;
  if (is_marked) TRY_VOID(check_good());
  if (is_marked && wanted.empty()) return false;
  ChildSet done = targets;
  Answers<Xattrop> answers;
  if (!is_marked) {
    Dict counters = group_.names().zeros(), xdata;
    group_.names().set_dirty(counters, Counter::of(type(), 1));
    // The first name is sent with the dirty count.
    if (!wanted.empty()) {
      xdata.set_text(index_keys::entry_create, wanted.front());
      names_.push_back(wanted.front());
      wanted = wanted.subspan(1);
    }
    answers = std::exchange(pre_op_replies_, {});
    answers.resize(group_.size());
    const ChildSet unmarked = targets - succeeded(answers);
    Answers<Xattrop> others = xattrop(unmarked, counters, xdata);
    for (const std::size_t child : unmarked) answers[child] = std::move(others[child]);
    done &= succeeded(answers);
    learn(answers, 1);
  }
  done = add_names(done, wanted);
  exclude(targets - done);
  if (!is_marked) {
    dirty_on_ |= done;
    TRY_VOID(check_pre_op(answers));
    // Absent children are blamed before the change, which is safe whatever happens next.
    const ChildSet blamed_before = blamed_;
    const Result<Void> blamed = blame_outsiders();
    if (!has_changes_) absent_ |= blamed_ - blamed_before;
    if (!blamed) {
      close();  // or the next attempt would share a lock that has lost its members
      TRY_VOID(check_there(lacking_));
    }
    TRY_VOID(blamed);
  }
  TRY_VOID(check_quorum());
  invariant(dirty_on_.contains(members()), "every member is marked dirty before the change");
  return indexes_names();
}

bool HeldLock::finds_doubt() {
  std::lock_guard turn(xattrop_mutex_);
  if (!good_) learn(xattrop(members(), group_.names().zeros(), {}), 0);
  return has_found_doubt_;
}

/// Determines the good replicas from the changelogs, disregarding this lock's own dirty count.
void HeldLock::learn(const Answers<Xattrop>& answers, std::uint32_t own_dirty) {
  Witnesses witnesses(group_.size());
  for (const std::size_t child : succeeded(answers)) {
    witnesses[child] = Witness::read(group_.names(), (*answers[child])->dict);
    if (witnesses[child]->dirty[type()] > own_dirty) has_found_doubt_ = true;
  }
  good_ = members() - accused(witnesses, type()) - distrusted_;
  if (good_->empty() && type() == ChangeType::entry && replicas_.is_merged(*inode()))
    good_ = members();
  had_pending_ = had_pending_ || has_pending(witnesses, type());
}

/// Another client that reaches other children may meanwhile have blamed the replicas that are good
/// here. A client that learns this from a common child must give up; otherwise each client would
/// leave the other's changes only on blamed replicas.
void HeldLock::apply_new_blame(const Answers<Xattrop>& answers) {
  Witnesses witnesses(group_.size());
  for (const std::size_t child : succeeded(answers))
    witnesses[child] = Witness::read(group_.names(), (*answers[child])->dict);
  if (good_) *good_ -= accused(witnesses, type());
}

/// Fails if no good replica is a member, because blaming the others would leave no good replica.
Result<Void> HeldLock::check_good() const {
  if (!good_ || !((*good_ - group_.arbiters()) & members()).empty()) return Void{};
  if (!(*good_ & members()).empty())
    return group_.raise(
        Errno::notconn,
        "only the arbiter has a good replica, and it has no data; start the other bricks");
  return group_.raise(Errno::io, "no brick with a good replica is reachable");
}

/// Blames all non-members on all members, and repeats if a member fails. The arbiter comes first.
/// If it missed the blame of one data brick and the other were blamed later, only the arbiter would
/// be unblamed, and it has no data to heal from.
/// cost  0 or 1 round trip; 1 more with an arbiter, and 1 more if the changelogs were not read yet
Result<Void> HeldLock::blame_outsiders() {
  invariant(xattrop_mutex_.is_locked(), "one fiber at a time records blame under a lock");
  for (;;) {
    group_.seek_quorum(members(), *inode());
    TRY_VOID(check_quorum());
    const ChildSet targets = members();
    const ChildSet guilty = (group_.all() - targets) - blamed_;
    if (guilty.empty()) return check_good();
    if (!good_) learn(xattrop(targets, group_.names().zeros(), {}), 0);
    TRY_VOID(check_good());
    Dict counters = group_.names().zeros();
    for (const std::size_t child : guilty)
      group_.names().set_pending(counters, child, Counter::of(type(), 1));
    const ChildSet arbiters = targets & group_.arbiters();
    if (!arbiters.empty()) {
      const Answers<Xattrop> answers = xattrop(arbiters, counters, {});
      apply_new_blame(answers);
      if (succeeded(answers) != arbiters) {
        failed_ |= arbiters;
        continue;
      }
    }
    const Answers<Xattrop> answers = xattrop(targets - arbiters, counters, {});
    apply_new_blame(answers);
    const ChildSet recorded = arbiters | succeeded(answers);
    if (!recorded.empty()) blamed_ |= guilty;
    // A child that is down invalidates the cache when it connects. The others would still be read.
    if (!(guilty & group_.up()).empty()) replicas_.forget(*inode());
    failed_ |= targets - recorded;
  }
}

void HeldLock::exclude(ChildSet children) {
  if (children.empty()) return;
  failed_ |= children;
  close();
}

void HeldLock::distrust(ChildSet children) {
  distrusted_ |= children;
  if (good_) *good_ -= children;
}

Result<Void> HeldLock::fail(ChildSet children) {
  exclude(children);
  close();
  std::lock_guard turn(xattrop_mutex_);
  TRY_VOID(blame_outsiders());
  invariant(!has_unblamed(), "a brick that may lack a change is blamed before the reply");
  return Void{};
}

void HeldLock::leave_in_doubt() {
  is_in_doubt_ = true;
  close();
  std::lock_guard turn(xattrop_mutex_);
  // A child that was excluded, but could not be blamed, may be the only one with the change.
  const ChildSet targets = group_.same_session(locked_ - blamed_, sessions_);
  Dict counters = group_.names().zeros();
  group_.names().set_dirty(counters, Counter::of(type(), 1));
  if (!dirty_on_.contains(targets))
    dirty_on_ |= succeeded(xattrop(targets - dirty_on_, counters, late_mark::request()));
  if (type() == ChangeType::entry && !std::exchange(has_unindexed_name_, false)) return;
  // This makes the bricks report a pending heal. One that has lost the connection does so anyway.
  // On a directory, a count of data makes heal compare all names and not only the indexed ones.
  Dict report;
  group_.names().set_dirty(report,
                           Counter::of(ChangeType::data, type() == ChangeType::entry ? 1 : 0));
  (void)xattrop(targets, report, late_mark::request());
}

// --- Post-op -------------------------------------------------------------------------------------

void HeldLock::set_unsynced(const FdPtr& fd) {
  is_unsynced_ = true;
  remember_fd(fd);
}

/// A brick that fails keeps the lock, and so does each brick while a post-op is due.
Answers<Rmdir> HeldLock::send_rmdir(ChildSet targets, Call& call, Rmdir op) {
  const compound_keys::FirstLock own{.kind = compound_keys::FirstLock::Kind::entries,
                                     .owner = lock_.call.lk_owner,
                                     .domain = lock_.domain};
  if (dirty_on_.empty()) op.xdata.set_bytes(compound_keys::then_unlock, own.encode());
  Answers<Rmdir> answers = group_.wind_all(targets, call, op);
  for (const std::size_t child : succeeded(answers))
    if ((*answers[child])->xdata.erase(compound_keys::then_unlock)) released_.add(child);
  if (!released_.empty()) close();
  return answers;
}

void HeldLock::end() {
  invariant(users == 0, "a lock is released only after its last change");
  Shield shield;
  if (needs_sync() && !dirty_on_.empty()) sync();
  if (!dirty_on_.empty() && !is_in_doubt_) post_op();
  std::lock_guard turn(xattrop_mutex_);  // another lock's post-op may be releasing this one
  unlock(group_, lock_, locked_ - released_);
  locked_ = {};
}

/// A child whose disk may lack a change is blamed while the others are still dirty. Without a
/// quorum, a disk error is kept for the application's next fsync.
void HeldLock::sync() {
  Dict xdata;
  xdata.set_int(keys::batch_fsync, 1);
  xdata.set_text(keys::internal_fop, "yes");
  const FdPtr fd = lock_.fd ? lock_.fd : Fd::anonymous(lock_.inode, 0);
  const ChildSet targets = members();
  const auto answers = group_.wind_all<Fsync>(targets, lock_.call,
                                              Fsync{.fd = fd, .datasync = true, .xdata = xdata});
  const ChildSet unsynced = (locked_ - failed_) - succeeded(answers);
  if (unsynced.empty()) {
    if (!has_unblamed()) group_.complete_sync(*fd);
    return;
  }
  group_.log().warning("<gfid:{}>: {} of {} bricks did not sync it: {}", lock_.inode->gfid().text(),
                       unsynced.size(), group_.size(), describe(most_relevant_error(answers)));
  const bool is_blamed = fail(unsynced).has_value();
  replicas_.forget(*inode());
  if (is_blamed) return group_.complete_sync(*fd);
  is_in_doubt_ = true;
  if (const ChildSet losers = with_disk_error(answers); !losers.empty())
    record_failed_sync(group_, replicas_, inode(), losers, answers[losers.front()]->error());
}

/// Sends the post-op with the unlock. The second lock joins it if it has no post-op of its own, and
/// then unlocks only the children that have not confirmed its release.
Answers<Xattrop> HeldLock::send_last(ChildSet targets, const Dict& counters, Dict xdata) {
  const HeldLockPtr second = second_.lock();
  if (!second || second->is_closing || second->users > 0 || !second->dirty_on_.empty() ||
      second->members() != targets || second->xattrop_mutex_.is_locked())
    return xattrop(targets, counters, xdata, true);
  std::lock_guard turn(second->xattrop_mutex_);
  second->close();
  request_second_unlock(xdata, second->lock_);
  Answers<Xattrop> answers = xattrop(targets, counters, xdata, true);
  for (const std::size_t child : succeeded(answers))
    if ((*answers[child])->xdata.contains(compound_keys::unlock_second))
      second->locked_.remove(child);
  return answers;
}

void HeldLock::post_op() {
  const ChildSet targets = members() & dirty_on_;
  invariant((targets & blamed_).empty(), "a blamed brick stays dirty");
  invariant(blamed_.contains(absent_), "a lock withdraws only its own blame");
  // If no change took effect, the absent children have missed nothing.
  const bool is_void = !has_changes_;
  const bool withdraws_blame = is_void && !absent_.empty();
  Dict counters = withdraws_blame ? group_.names().zeros() : Dict();
  group_.names().set_dirty(counters, Counter::of(type(), 1).negated());
  if (withdraws_blame)
    for (const std::size_t child : absent_)
      group_.names().set_pending(counters, child, Counter::of(type(), 1).negated());
  // A name may also be indexed for a change under an earlier lock. Heal removes it in that case.
  const bool drops_names = (is_void || blamed_.empty()) && !had_pending_;
  Dict xdata;
  if (drops_names && !names_.empty()) {
    xdata.set_text(index_keys::entry_delete, names_.back());
    names_.pop_back();
  }
  if (!is_awaited) xdata.set_int(compound_keys::deferrable, 1);
  // The file may have lost its last name since the change, and heal cannot clean it then.
  if (!inode()->is_dir()) expect_unlinked();
  // A brick that fails stays dirty, so heal examines the object.
  const auto answers =
      names_.empty() ? send_last(targets, counters, xdata) : xattrop(targets, counters, xdata);
  for (const std::size_t child : targets)
    if (is_unlocked(*answers[child])) locked_.remove(child);
  while (drops_names && !names_.empty()) {
    xdata.set_text(index_keys::entry_delete, names_.back());
    names_.pop_back();
    (void)xattrop(targets, group_.names().zeros(), xdata);
  }
}

}  // namespace ashlar::replicate
