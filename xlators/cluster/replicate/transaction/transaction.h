// The write transaction through which every change of data, metadata and entries goes.
#pragma once

#include "xlators/cluster/common/names/name_attempt.h"
#include "xlators/cluster/replicate/transaction/change_cases.h"
#include "xlators/cluster/replicate/transaction/reply_sources.h"

namespace ashlar::replicate {

/// One change on all children. Once it is acknowledged, it survives every failure that the quorum
/// permits, because each child that may lack it is blamed on a quorum.
/// This class has the order of the steps. Those that are the same for every fop are in
/// TransactionBase, and those that differ are in ChangeCases.
///
/// order  lock, pre-op, change, blame, reply. The post-op and unlock follow later, see HeldLock and
///        EagerLocks. Unlike GlusterFS, it blames absent children before the change.
/// cost   1 round trip under a held lock, for a setattr, and for the first change of a new object.
///        Otherwise 2, or 3 for data on GlusterFS bricks. While a child is down: +2 without a held
///        lock, +1 to index names, +1 for a new object. When a child fails: +1. To remove a name
///        while a heal is pending: +1.
template <Change F>
class Transaction : ChangeCases {
 public:
  using Reply = typename F::Reply;
  Transaction(Engine& engine, Call& call, F& op)
      : ChangeCases(engine, call, change_type<F>), op_(op) {
    // Without an fd, the post-op could not reach the file once it is unlinked.
    ends_locks_ = std::same_as<F, Truncate>;
  }

  /// Suspends; not interruptible.
  /// errors  notconn: no quorum · io: split brain · the children's
  Result<Reply> run() {
    const std::uint32_t generation = group_.generation();
    Result<Reply> reply = lock_and_change();
    // While this client waited for the locks, others may have blamed the good replicas, or a brick
    // may have connected that can take the place of one that has failed.
    const bool has_other_bricks =
        group_.generation() != generation && !reply && reply.error() == Errno::notconn;
    if (!reply && !is_sent_ && (lacks_good_replica_ || has_other_bricks)) reply = lock_and_change();
    if (!reply && !is_sent_ && (reply.error() == Errno::stale || reply.error() == Errno::notconn) &&
        heal_prerequisites(prerequisites(op_)))
      reply = lock_and_change();
    TRY_VOID(conclude(op_, reply));
    if (!reply && must_not_repeat_) return hide_absence(group_, std::move(reply.error()));
    // Distribute searches other subvolumes only for an object that is certainly gone. A brick that
    // was down may still have a directory that the others have removed, and create an entry in it.
    if constexpr (!std::same_as<F, Rename>)
      if (!reply && (reply.error() == Errno::notconn || reply.error() == Errno::io) &&
          replicas_.is_gone(call_, changed_object(op_)))
        return group_.raise(Errno::stale);
    // Distribute must know whether a rename that failed may have been carried out all the same,
    // and the recycle bin must know that of an unlink.
    if (AnyOf<F, Rename, Unlink> && !reply && !is_sent_)
      reply.error().xdata.set_int(rename_keys::not_sent, 1);
    return reply;
  }

  /// As run(), for an fsync that was already sent without a lock. The failures among `answers`
  /// stand.
  Result<Reply> run_after(Answers<Fsync> answers) {
    sync_failures_ = std::move(answers);
    return run();
  }

  /// As run(), under the lock that the caller has acquired for the change. Releases that lock.
  Result<Reply> run_locked(EagerLocks::LockRef ref) {
    const Shield shield;
    refs_.push_back(std::move(ref));
    Result<Reply> reply = change();
    release_locks();
    return reply;
  }

 private:
  Result<Reply> lock_and_change() {
    Shield shield;
    if (!is_complete(op_))
      return group_.raise(Errno::inval, "the request has no inode, fd or parent directory");
    if constexpr (AnyOf<F, Setattr, Fsetattr>)
      if (may_change_with_lock())
        if (Result<Reply> reply = change_with_lock(); reply || is_sent_) return reply;
    TRY_VOID(check_support(op_, std::nullopt));
    TRY(const ChildSet up, may_begin());
    if (!DataChange<F>) TRY_VOID(assess_replicas(lockees_of(op_), up));
    Result<Void> locked = lock(lockees_of(op_));
    if (locked) locked = check_support(op_, members());
    Result<Reply> reply = locked ? change() : Result<Reply>(std::unexpected(locked.error()));
    if (!DataChange<F> && locked && !is_sent_) forget_outdated_assessments();
    release_locks();
    return reply;
  }

  /// Whether the change may precede the assessment of the replicas: none is expected to be stale.
  bool may_change_with_lock() const {
    if (!group_.options().optimistic || !SetattrWithLock::is_possible(group_, call_, op_))
      return false;
    const InodeState& known = replicas_.state(*changed_object(op_));
    if (!replicas_.is_known(known)) return clean_ == group_.all() && pending_heal_.empty();
    return !known.readable.has_unverified &&
           (known.readable.metadata | group_.arbiters()) == group_.all();
  }

  /// Assesses the replicas in the same round trip, if they are not known. A failure before
  /// `is_sent_` leaves the change to the ordinary path, which can wait for heal.
  Result<Reply> change_with_lock() {
    const InodePtr inode = changed_object(op_);
    with_lock_.emplace(group_, call_, op_);
    Nursery assessment;
    if (!replicas_.is_known(replicas_.state(*inode)))
      assessment.spawn([&] { (void)replicas_.look(call_, inode); });  // good_now() looks again
    const Result<Void> locked = lock(lockees_of(op_));
    assessment.join();
    Result<Reply> reply = [&]() -> Result<Reply> {
      TRY_VOID(locked);
      TRY(const ChildSet good, replicas_.good_now(type_, call_, inode));
      behind_ = group_.up() - good - group_.arbiters();
      return change();
    }();
    Dict dirty;
    group_.names().set_dirty(dirty, Counter::of(type_, 1));
    with_lock_->finish(reply.has_value(), dirty);
    with_lock_.reset();
    release_locks();
    return reply;
  }

  Result<Reply> change() {
    TRY_VOID(check_before_pre_op(op_));
    TRY_VOID(pre_op());
    TRY_VOID(check_after_pre_op(op_));
    const ChildSet targets = members();
    if (!is_quorum(targets)) return group_.raise(Errno::notconn);
    is_sent_ = true;
    F request = op_;
    prepare(request);
    if (EntryWriteOrPut<F>) attempt_.emplace(name_agreement_, targets, request.xdata);
    Answers<F> answers = send(request, targets);
    Result<Reply> reply = evaluate(answers);
    settle_new_lock(op_, reply);
    return reply;
  }

  Result<Reply> evaluate(Answers<F>& answers) {
    const ChildSet ok = valid_successes(op_, answers);
    ChildSet behind = (succeeded(answers) - ok) | failed(answers);
    if (!ok.empty()) {
      for (auto& ref : refs_) ref.held->record_change();
      record_effects(op_, answers, ok);
    }
    must_not_repeat_ = may_have_taken_effect_once(group_, op_, answers);
    if (EntryWriteOrPut<F> && attempt_->observe(answers)) return decide(answers, ok, behind);
    if (!failed(answers).empty()) {
      const auto [outcome, refusers, error] = judge_failure(group_, answers, [&](ChildSet alike) {
        if (DataChange<F> || !is_quorum(alike)) return false;
        // Only a majority can overrule the success of a replica that may be good.
        if (alike.size() * 2 > voters()) return true;
        return ok.empty() ? has_good_replica(alike) : have_missed_names(ok, alike);
      });
      const bool is_certain = outcome == FailedChange::Outcome::unchanged;
      // A copy can fail in the middle of its range, and at another place on each child.
      const bool may_be_partial = std::same_as<F, CopyFileRange> && error != Errno::dquot &&
                                  error != Errno::rofs && error != Errno::perm;
      is_refused_by_all_ = is_certain && error != Errno::io;
      if (is_certain && !may_be_partial) return std::unexpected(error);
      // A new layout reaches the children one after another, which is no reason for blame.
      if (outcome == FailedChange::Outcome::refused && error != Errno::io &&
          has_good_replica(refusers) && give_up(answers, (ok | behind) - refusers, refusers))
        return std::unexpected(error);
    }
    const ChildSet denied = failed_with(answers, Errno::acces) | failed_with(answers, Errno::perm);
    const bool is_denied = is_rightly_denied(denied, ok);
    if (is_denied && give_up(answers, (ok | behind) - denied, denied))
      return std::unexpected(answers[denied.front()]->error());
    if (ok.empty() || is_denied) {
      leave_in_doubt();
      return uncertain(group_, op_, answers, Errno::notconn);
    }
    // All good replicas lack the change: to blame them would leave no good replica at all.
    if (!is_on_good_replicas(ok)) {
      roll_back(op_, answers);
      leave_in_doubt();
      return uncertain(group_, op_, answers, Errno::io);
    }
    if (Result<Void> safe = record_failures(answers, ok, behind); !safe) {
      roll_back(op_, answers);
      blame_torn(op_, answers, ok);
      leave_in_doubt();
      return uncertain(group_, op_, answers, safe.error());
    }
    return acknowledge(answers, ok);
  }

  /// As evaluate(), for a change of names that the bricks can roll back. After a failure the
  /// directories stay dirty, because their times differ.
  Result<Reply> decide(Answers<F>& answers, ChildSet ok, ChildSet behind) {
    const Result<Void> ready = prepare_commit(answers, ok, behind);
    const Result<Void> decided =
        ready ? attempt_->commit(ok) : std::unexpected(attempt_->abort(ready.error()));
    if (decided) return acknowledge(answers, ok);
    leave_in_doubt();
    return std::unexpected(decided.error());
  }

  Result<Void> prepare_commit(const Answers<F>& answers, ChildSet ok, ChildSet behind) {
    const ChildSet denied = failed_with(answers, Errno::acces) | failed_with(answers, Errno::perm);
    if (is_rightly_denied(denied, ok)) return std::unexpected(answers[denied.front()]->error());
    if (is_quorum(ok) && is_on_good_replicas(ok)) return record_failures(answers, ok, behind);
    const auto decides = [&](ChildSet alike) {
      // A stale replica accepts a name only because it has missed the existing one.
      const bool is_taken = alike == failed_with(answers, Errno::exist) && (ok & good()).empty();
      return is_quorum(is_taken ? alike | ok : alike) && has_good_replica(alike);
    };
    return std::unexpected(judge_failure(group_, answers, decides).error);
  }

  Result<Reply> acknowledge(Answers<F>& answers, ChildSet ok) {
    if (!std::same_as<F, Fsync>) record_missed_change(ok);
    // The vote for a change of names can outlast the members.
    Result<Reply> reply = merge(answers, is_quorum(ok & members()) ? ok & members() : ok);
    if (reply && (NewEntryOrPut<F> || std::same_as<F, Link>))
      report_layout_refusals<F>(answers, *reply);
    return reply;
  }

  /// Called if a majority, including a good replica, refused the change alike, or if the replicas
  /// with the right permissions denied it. The `others` are
  /// stale and may have carried it out, so they are blamed. Returns false if the outcome stays in
  /// doubt.
  bool give_up(const Answers<F>& answers, ChildSet others, ChildSet refused) {
    roll_back(op_, answers);
    return blame_overruled(others, refused);
  }

  /// Before the reply, blames every child that missed the change on those that have it.
  Result<Void> record_failures(const Answers<F>& answers, ChildSet ok, ChildSet behind) {
    TRY(const bool needs_blame, exclude_failed(ok, behind));
    TRY_VOID(blame_on_new_entry(op_, answers, ok - with_old_file(op_, answers, ok & members())));
    return blame_failed(ok, behind, needs_blame);
  }

  // reply.h
  ReplySources reply_sources(const Answers<F>& answers, ChildSet good);
  Result<Reply> merge(Answers<F>& answers, ChildSet good);

  F& op_;
  std::optional<NameAttempt> attempt_;
  bool must_not_repeat_ = false;
};

}  // namespace ashlar::replicate
