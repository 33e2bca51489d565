// The write transaction through which every change of data, metadata and entries goes.
#pragma once

#include "core/reply_attributes.h"
#include "protocol/append_keys.h"
#include "protocol/entry_keys.h"
#include "protocol/inode_keys.h"
#include "protocol/recycle.h"
#include "xlators/cluster/common/directory_removal.h"
#include "xlators/cluster/common/identity.h"
#include "xlators/cluster/common/mode_change.h"
#include "xlators/cluster/common/names/name_attempt.h"
#include "xlators/cluster/common/replace_check.h"
#include "xlators/cluster/replicate/failed_sync.h"
#include "xlators/cluster/replicate/good_replicas.h"
#include "xlators/cluster/replicate/transaction/deleted_file.h"
#include "xlators/cluster/replicate/transaction/new_entry.h"
#include "xlators/cluster/replicate/transaction/removal.h"
#include "xlators/cluster/replicate/transaction/removed_directory.h"
#include "xlators/cluster/replicate/transaction/reply_sources.h"
#include "xlators/cluster/replicate/transaction/verdict.h"
#include "xlators/cluster/replicate/transaction/write_sender.h"

namespace ashlar::replicate {

/// The parts of the translator that transactions use.
struct Engine {
  Group& group;
  EagerLocks& locks;
  GoodReplicas& replicas;
  ChildSet& pending_heal;  ///< The children that are known to have pending heals.
  const ChildSet& clean;   ///< The children that have reported an empty heal index.
  WriteSender& writes;
  NameAgreement& name_agreement;
};

/// One change on all children. Once it is acknowledged, it survives every failure that the quorum
/// permits, because each child that may lack it is blamed on a quorum.
///
/// order  lock, pre-op, change, blame, reply. The post-op and unlock follow later, see HeldLock and
///        EagerLocks. Unlike GlusterFS, it blames absent children before the change.
/// cost   1 round trip under a held lock, for a setattr, and for the first change of a new object.
///        Otherwise 2, or 3 for data on GlusterFS bricks. While a child is down: +2 without a held
///        lock, +1 to index names, +1 for a new object. When a child fails: +1. To remove a name
///        while a heal is pending: +1.
template <Change F>
class Transaction {
 public:
  using Reply = typename F::Reply;
  Transaction(Engine& engine, Call& call, F& op)
      : group_(engine.group),
        locks_(engine.locks),
        replicas_(engine.replicas),
        pending_heal_(engine.pending_heal),
        clean_(engine.clean),
        writes_(engine.writes),
        name_agreement_(engine.name_agreement),
        call_(call),
        op_(op) {}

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
        heal_prerequisites())
      reply = lock_and_change();
    if constexpr (std::same_as<F, Write>)
      reply = append_keys::with_verdict(op_, std::move(reply), is_sent_ && !is_refused_by_all_);
    if constexpr (AnyOf<F, Write, Fsync>)
      if (is_synchronous()) TRY_VOID(report_sync_error(reply.has_value()));
    if (!reply && must_not_repeat_) return hide_absence(group_, std::move(reply.error()));
    // Distribute searches other subvolumes only for an object that is certainly gone. A brick that
    // was down may still have a directory that the others have removed, and create an entry in it.
    if constexpr (!std::same_as<F, Rename>)
      if (!reply && (reply.error() == Errno::notconn || reply.error() == Errno::io) &&
          replicas_.is_gone(call_, changed_object(op_)))
        return group_.raise(Errno::stale);
    // Distribute must know whether a rename that failed may have been carried out all the same,
    // and the recycle bin must know that of an unlink.
    if constexpr (AnyOf<F, Rename, Unlink>)
      if (!reply && !is_sent_) reply.error().xdata.set_int(rename_keys::not_sent, 1);
    return reply;
  }

  /// As run(), for an fsync that was already sent without a lock. The failures among `answers`
  /// stand.
  Result<Reply> run_after(Answers<F> answers) {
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
  /// New bricks can be the majority, and lack what the caller has not looked up since they were
  /// added. Returns whether too few children had something that the change needs. Suspends.
  bool heal_prerequisites() {
    if (!replicas_.heal_if_missing) return false;
    bool was_missing = false;
    for (const Loc& loc : prerequisites(op_)) was_missing |= replicas_.heal_if_missing(call_, loc);
    return was_missing;
  }

  /// The caller expects the file's data to be on disk afterwards.
  bool is_synchronous() const {
    if constexpr (std::same_as<F, Write>)
      return op_.fd && ((static_cast<std::int32_t>(op_.flag) | op_.fd->flags()) & O_DSYNC) != 0;
    else
      return std::same_as<F, Fsync>;
  }

  /// Records the disk errors of a sync that is not acknowledged, and returns what the fd has to
  /// report. Suspends.
  Result<Void> report_sync_error(bool is_acknowledged) {
    const ChildSet losers = with_disk_error(sync_failures_);
    if (!is_acknowledged && !losers.empty())
      record_failed_sync(group_, replicas_, op_.fd->inode(), losers,
                         sync_failures_[losers.front()]->error());
    return take_sync_error(group_, *op_.fd);
  }

  Result<Reply> lock_and_change() {
    Shield shield;
    if (!is_complete(op_))
      return group_.raise(Errno::inval, "the request has no inode, fd or parent directory");
    if constexpr (AnyOf<F, Setattr, Fsetattr>)
      if (may_change_with_lock())
        if (Result<Reply> reply = change_with_lock(); reply || is_sent_) return reply;
    if constexpr (std::same_as<F, Put>) TRY_VOID(group_.check_put(op_));
    TRY_VOID(may_begin());
    Result<Void> locked = lock();
    if constexpr (std::same_as<F, Put>)
      if (locked) locked = group_.check_put(op_, members());
    Result<Reply> reply = locked ? change() : Result<Reply>(std::unexpected(locked.error()));
    if (!DataChange<F> && locked && !is_sent_) forget_outdated_assessments();
    release_locks();
    return reply;
  }

  /// Makes may_begin() assess and heal the objects of which no member has a good replica.
  void forget_outdated_assessments() {
    for (const auto& ref : refs_) {
      if (!is_quorum(members()) || !(good_of(ref) & members()).empty()) continue;
      lacks_good_replica_ = true;
      ref.held->close();
      replicas_.forget(*ref.held->inode());
    }
  }

  void release_locks() {
    // Without an fd, the post-op could not reach the file once it is unlinked.
    const bool ends_now = others_wait_ || std::same_as<F, Truncate>;
    for (EagerLocks::LockRef& ref : refs_) locks_.release(std::move(ref), ends_now);
    refs_.clear();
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
    const Result<Void> locked = lock();
    assessment.join();
    Result<Reply> reply = [&]() -> Result<Reply> {
      TRY_VOID(locked);
      TRY(const ChildSet good, replicas_.good_now(type, call_, inode));
      behind_ = group_.up() - good - group_.arbiters();
      return change();
    }();
    Dict dirty;
    group_.names().set_dirty(dirty, Counter::of(type, 1));
    with_lock_->finish(reply.has_value(), dirty);
    with_lock_.reset();
    release_locks();
    return reply;
  }

  static constexpr ChangeType type = change_type<F>;

  Result<Void> may_begin() {
    const ChildSet up = group_.up();
    if (up.empty() || !group_.seek_quorum(up)) return group_.raise(Errno::notconn);
    if (group_.options().consistent_io && up != group_.all())
      return group_.raise(Errno::notconn, "consistent-io is on and a brick is down");
    if constexpr (!DataChange<F>)
      for (const Lockee& lockee : lockees_of(op_)) {
        if (lockee.uses_changelog) {
          TRY(const ChildSet good, replicas_.good_for(type, call_, lockee.inode));
          behind_ |= up - good - group_.arbiters();
        } else if (!pending_heal_.empty()) {
          heal_removed_directory(lockee.inode);
        }
      }
    return Void{};
  }

  /// Heals a directory that is to be removed, until a quorum can tell whether it is empty.
  /// Suspends.
  void heal_removed_directory(const InodePtr& directory) {
    constexpr int tries_max = 100;
    for (int i = 0; i < tries_max; ++i) {
      const auto good = replicas_.good_now(ChangeType::entry, call_, directory);
      if (!good || is_quorum((*good | group_.arbiters()) & group_.up())) return;
      if (!replicas_.heal_first || !replicas_.heal_first(ChangeType::entry, call_, directory))
        return;
    }
  }

  Result<Void> lock() {
    for (Lockee& lockee : lockees_of(op_)) {
      if (with_lock_) lockee.change = &*with_lock_;
      TRY(EagerLocks::LockRef ref, locks_.acquire(lockee, call_));
      refs_.push_back(std::move(ref));
    }
    return Void{};
  }

  /// The children that hold every lock and have every change made under them.
  ChildSet members() const {
    ChildSet members = group_.all();
    for (const auto& ref : refs_) members &= ref.held->members();
    return members;
  }
  bool is_quorum(ChildSet children) const {
    return is_sole_holder(children) || (!children.empty() && group_.quorum().is_met(children));
  }
  bool is_sole_holder(ChildSet children) const {
    return refs_.size() == 1 && group_.is_sole_holder(children, *refs_.front().held->inode());
  }

  /// The child that has the vote is a majority by itself.
  std::size_t voters() const { return group_.quorum().is_arbitrated() ? 1 : group_.size(); }
  /// A member can be lost while this waits for the vote.
  bool seek_quorum(ChildSet children) {
    return is_sole_holder(children) ||
           (!children.empty() && group_.seek_quorum(children) && members().contains(children));
  }

  /// A child that dropped out of one lock is excluded from the others too.
  void agree_on_members() {
    const ChildSet agreed = members();
    for (auto& ref : refs_) ref.held->exclude(ref.held->members() - agreed);
  }

  /// Evaluates the condition of a rename or unlink before the pre-op, so that a refusal leaves no
  /// trace. If the members differ, those with a good replica of the directory decide. The bricks
  /// alone decide an unlink while none of them is known to be stale.
  /// cost  0 without a condition; else 1 round trip, and 1 more if the members differ
  Result<Void> check_replaced_name() {
    if (!op_.xdata.contains(replace_condition::key)) return Void{};
    if (std::same_as<F, Unlink> && pending_heal_.empty() && members() == group_.all())
      return Void{};
    const cluster::ReplacedName replaced(group_, call_, members(), op_);
    ChildSet judges = is_quorum(replaced.answered()) ? replaced.answered() : ChildSet();
    if (replaced.alike(judges) != judges) {
      const InodePtr parent = cluster::lookup_of_removed(op_).loc.parent;
      replicas_.forget(*parent);
      TRY(const ChildSet good, replicas_.good_now(ChangeType::entry, call_, parent));
      judges &= good;
    }
    drops_condition_ = !replaced.is_unanimous();
    return replaced.check(judges);
  }

  Result<Reply> change() {
    if constexpr (AnyOf<F, Rename, Unlink>) TRY_VOID(check_replaced_name());
    if constexpr (std::same_as<F, Link>) TRY_VOID(check_linked_file(group_, call_, op_, members()));
    agree_on_members();
    for (auto& ref : refs_)
      if (ref.uses_changelog) {
        TRY(const ChildSet stale, replicas_.distrust_unverified(type, call_, ref.held->inode()));
        ref.held->distrust(stale);
        TRY(ref.has_recorded_names, ref.held->pre_op(ref.index_names));
      }
    agree_on_members();
    if constexpr (Counts<F>) TRY_VOID(check_replicas_agree());
    if constexpr (RemovesName<F>) {
      TRY_VOID(exclude_stale_for_rmdir());
      TRY_VOID(find_names_to_remove());
    }
    const ChildSet targets = members();
    if (!is_quorum(targets)) return group_.raise(Errno::notconn);
    is_sent_ = true;
    F op = request();
    if constexpr (EntryWriteOrPut<F>) attempt_.emplace(name_agreement_, targets, op.xdata);
    if constexpr (AnyOf<F, Create, Mkdir>) {
      return create_with_locks(op, targets);
    } else {
      if constexpr (AnyOf<F, Write, Fsync>)
        if (is_synchronous()) return change_durably(op, targets);
      Answers<F> answers = send(op, targets);
      return evaluate(answers);
    }
  }

  /// The request also takes the locks that the next changes of the new object will need.
  Result<Reply> create_with_locks(F& op, ChildSet targets) {
    HeldLockPtr for_data;
    if constexpr (std::same_as<F, Create>)
      for_data = locks_.request_with_create(op, targets, call_);
    const HeldLockPtr first = locks_.request_first(op, targets, call_);
    Answers<F> answers = group_.wind_all(targets, call_, op);
    if (first) locks_.keep_first(first, with_first_lock(answers));
    if constexpr (std::same_as<F, Create>)
      if (for_data) for_data->adopt_created(answers);
    Result<Reply> reply = evaluate(answers);
    if constexpr (std::same_as<F, Create>)
      if (for_data) locks_.keep_created(for_data, reply ? reply->fd : FdPtr());
    return reply;
  }

  /// The attached setattr needs the metadata lock. Waiting for that could deadlock with heal, so it
  /// is dropped unless the lock is held; the caller then sends it by itself.
  Answers<F> write_with_setattr(F& op, ChildSet targets) {
    std::optional<EagerLocks::LockRef> ref;
    if (targets == group_.all()) ref = locks_.share_attributes(op.fd->inode());
    if (!ref) compound_keys::take_setattr(op.xdata);
    Answers<F> answers = group_.wind_all(targets, call_, op);
    if (!ref) return answers;
    ref->held->record_change();
    if (has_partial_setattr(group_, answers)) ref->held->leave_in_doubt();
    locks_.release(*std::move(ref), false);
    return answers;
  }

  /// A child that failed before is not asked again, because it would succeed without the data.
  Result<Reply> change_durably(F& op, ChildSet targets) {
    const ChildSet failed_before = failed(sync_failures_) & targets;
    Answers<F> answers = send(op, targets - failed_before);
    sync_failures_.resize(group_.size());
    for (const std::size_t child : failed(answers)) sync_failures_[child] = answers[child];
    for (const std::size_t child : failed_before) answers[child] = sync_failures_[child];
    return evaluate(answers);
  }

  Answers<F> send(F& op, ChildSet targets) {
    if constexpr (AnyOf<F, Unlink, Rename>) {
      const bool is_clean = pending_heal_.empty() && targets == group_.all();
      Removal<F> removal(group_, replicas_, call_, good() - behind_, is_clean,
                         [this](ChildSet lost) { return leave_out(lost).has_value(); });
      if (is_clean || op.xdata.contains(only_linkto)) return removal.send_in_order(op, targets);
      // A stale replica cannot evaluate the condition. The caller then links and unlinks.
      if (std::same_as<F, Rename> && has_condition(op.xdata))
        return removal.refused_by(targets, group_.raise(Errno::busy).error());
      const Answers<Lookup> found = group_.wind_all(targets, call_, cluster::lookup_of_removed(op));
      // A change that reached less than a quorum would be left in doubt.
      is_sent_ = is_quorum(members());
      if (!is_sent_) return removal.refused_by(targets, group_.raise(Errno::notconn).error());
      return removal.send_keeping_file(op, targets, found);
    } else if constexpr (std::same_as<F, Write>) {
      if (op.xdata.contains(compound_keys::then_setattr)) return write_with_setattr(op, targets);
      return writes_.send(call_, op, targets, *refs_.front().held);
    } else if constexpr (std::same_as<F, Truncate>) {
      return truncate_even_if_deleted(group_, targets, good() - behind_, call_, op);
    } else if constexpr (std::same_as<F, Ftruncate>) {
      return send_truncation(group_, targets, good() - behind_, call_, op);
    } else {
      if constexpr (std::same_as<F, Rmdir>)
        for (const auto& ref : refs_)
          if (!ref.uses_changelog) return ref.held->send_rmdir(targets, call_, op);
      std::optional<Answers<F>> sent;
      if constexpr (AnyOf<F, Setattr, Fsetattr>)
        if (with_lock_) sent = with_lock_->take_answers(targets);
      return cluster::wind_attribute_change(group_, targets, good() - behind_, call_, op,
                                            std::move(sent));
    }
  }

  /// Adding to counters that differ would make each replica wrong in its own way, and heal would
  /// then pick one of them.
  /// errors  again: the replicas may differ, and can be healed
  Result<Void> check_replicas_agree() {
    HeldLock& held = *refs_.front().held;
    if (!op_.xdata.contains(counter_keys::was_read) || !group_.quorum().may_heal(members()))
      return Void{};
    if (!held.finds_doubt()) return Void{};
    held.close();
    return group_.raise(Errno::again,
                        "an earlier change was interrupted; the counter must be healed first");
  }

  /// Excludes the children with a stale replica of a directory that is removed, because they cannot
  /// tell whether it is empty. If the quorum needs them, they must agree with the good replicas.
  /// cost  0, or 1 round trip if a child is down or seems stale, since blame may have changed
  /// errors  notconn: no quorum is left
  Result<Void> exclude_stale_for_rmdir() {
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

  /// Blames the children for the change, and excludes them from it.
  /// errors  notconn: no quorum is left · io: no good replica is left
  Result<Void> leave_out(ChildSet children) {
    for (const auto& ref : refs_) ref.held->exclude(children);
    if (!seek_quorum(members())) return group_.raise(Errno::notconn);
    TRY_VOID(record_names());
    for (const auto& ref : refs_)
      if (ref.uses_changelog) TRY_VOID(ref.held->fail(children));
    return Void{};
  }

  /// If too few children are known to be good, checks that a quorum has the name. Otherwise the
  /// removal could be neither completed nor rolled back. After an interrupted change, good replicas
  /// may differ too, and a rename would move another object on each.
  /// cost  0, or 1 round trip.
  /// errors  notconn: too few have it
  Result<Void> find_names_to_remove() {
    const ChildSet targets = members();
    ChildSet known = targets - behind_;
    for (const auto& ref : refs_)
      if (ref.uses_changelog && ref.held->good()) known &= *ref.held->good();
    const auto has_doubt = [](const auto& ref) { return ref.held->has_found_doubt(); };
    if (is_quorum(known) && (!std::same_as<F, Rename> || std::ranges::none_of(refs_, has_doubt)))
      return Void{};
    Lookup look;
    if constexpr (std::same_as<F, Rename>)
      look.loc = op_.from;
    else
      look.loc = op_.loc;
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

  /// The fop that is sent to the children.
  F request() const {
    F op = op_;
    if constexpr (Counts<F>) op.xdata.erase(counter_keys::was_read);
    if (drops_condition_) op.xdata.erase(replace_condition::key);
    if (removes_known_directory(op)) op.xdata.set_int(victim_keys::is_locked, 1);
    if constexpr (std::same_as<F, Write>) {
      op.xdata.set_uint(keys::open_active_fd_count, 4);
      op.xdata.set_text(keys::inodelk_dom_count, group_.domain());
      op.xdata.set_uint(keys::write_is_append, 4);
    }
    if constexpr (std::same_as<F, Fsync>)
      op.xdata.set_bytes(sync_keys::data_lock,
                         std::string(refs_.front().held->lock().call.lk_owner.view()));
    return op;
  }

  /// The children with a good replica, as far as is known.
  ChildSet good_of(const EagerLocks::LockRef& ref) const {
    const bool is_known = ref.uses_changelog && ref.held->good();
    return (is_known ? *ref.held->good() : group_.all()) - group_.arbiters();
  }
  /// The children that are good for every locked inode.
  ChildSet good() const {
    ChildSet good = group_.all();
    for (const auto& ref : refs_) good &= good_of(ref);
    return good;
  }
  /// Whether a good replica of each locked inode has the change. Each may have its only good
  /// replica on a different child.
  bool is_on_good_replicas(ChildSet done) const {
    return std::ranges::none_of(refs_,
                                [&](const auto& ref) { return (good_of(ref) & done).empty(); });
  }

  // --- Evaluating the answers --------------------------------------------------------------------

  Result<Reply> evaluate(Answers<F>& answers) {
    const ChildSet ok = valid_successes(answers);
    ChildSet behind = (succeeded(answers) - ok) | failed(answers);
    record_effects(answers, ok);
    must_not_repeat_ = may_have_taken_effect_once(group_, op_, answers);
    if constexpr (EntryWriteOrPut<F>)
      if (attempt_->observe(answers)) return decide(answers, ok, behind);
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
      roll_back(answers);
      leave_in_doubt();
      return uncertain(group_, op_, answers, Errno::io);
    }
    if (Result<Void> safe = record_failures(answers, ok, behind); !safe) {
      roll_back(answers);
      blame_torn(answers, ok);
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
    if constexpr (!std::same_as<F, Fsync>) record_missed_change(ok);
    // The vote for a change of names can outlast the members.
    Result<Reply> reply = merge(answers, is_quorum(ok & members()) ? ok & members() : ok);
    if constexpr (NewEntryOrPut<F> || std::same_as<F, Link>)
      if (reply) report_layout_refusals<F>(answers, *reply);
    return reply;
  }

  /// A child that was stale at the last assessment may have been healed long ago.
  /// cost  0, or 1 round trip for each locked inode if the answer depends on such a child
  bool has_good_replica(ChildSet children) {
    children &= good();
    if (children.empty() || !behind_.contains(children)) return !children.empty();
    forget_what_is_readable();
    for (const auto& ref : refs_)
      if (ref.uses_changelog)
        children &= replicas_.good_now(type, call_, ref.held->inode()).value_or(ChildSet());
    return !children.empty();
  }

  /// Records which children could not restore the change if the others lost it before a sync.
  void record_missed_change(ChildSet done) {
    for (const auto& ref : refs_) {
      if (ref.held->type() == ChangeType::metadata) continue;
      MissedChanges& missed = *group_.missed_changes(*ref.held->inode());
      missed.add(group_.all() - done);
      missed.set_sinks(done - (good_of(ref) - behind_) - group_.arbiters());
    }
  }

  /// Whether the children in `done` permitted the change only because they have missed a change of
  /// mode, owner or ACL. A good replica must remain among those that denied it.
  /// cost  0 unless the children disagree; then 1 round trip for each locked inode
  bool is_rightly_denied(ChildSet denied, ChildSet done) {
    if (done.empty() || ((good() - behind_) & denied).empty()) return false;
    forget_what_is_readable();
    return std::ranges::any_of(refs_, [&](const auto& ref) {
      const auto judges = replicas_.good_now(ChangeType::metadata, call_, ref.held->inode());
      return judges && (*judges & done).empty() && !(*judges & denied).empty();
    });
  }

  /// Called if a majority, including a good replica, refused the change alike, or if the replicas
  /// with the right permissions denied it. The `others` are
  /// stale and may have carried it out, so they are blamed. Returns false if the outcome stays in
  /// doubt.
  bool give_up(const Answers<F>& answers, ChildSet others, ChildSet refused) {
    roll_back(answers);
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

  /// Updates the locks' state after a change.
  void record_effects(const Answers<F>& answers, ChildSet ok) {
    if (ok.empty()) return;
    for (auto& ref : refs_) ref.held->record_change();
    HeldLock& held = *refs_.front().held;
    if constexpr (std::same_as<F, Write>) {
      bool is_append = true;
      for (const std::size_t child : ok) {
        const Dict& xdata = (*answers[child])->xdata;
        is_append = is_append && xdata.get_int(keys::write_is_append).value_or(0) != 0;
        others_wait_ = others_wait_ || xdata.get_int(keys::inodelk_count).value_or(0) > 1;
      }
      if (!is_append && !is_synchronous()) held.set_unsynced(op_.fd);
    } else if constexpr (AnyOf<F, Fallocate, Discard, Zerofill>) {
      held.set_unsynced(op_.fd);
    } else if constexpr (std::same_as<F, CopyFileRange>) {
      held.set_unsynced(op_.to);
    } else if constexpr (std::same_as<F, Fsync>) {
      if (!op_.xdata.contains(sync_keys::early)) held.set_synced();
    }
  }

  void forget_what_is_readable() {
    for (auto& ref : refs_) replicas_.forget(*ref.held->inode());
  }

  void leave_in_doubt() {
    forget_what_is_readable();
    for (auto& ref : refs_) {
      if (!ref.uses_changelog) continue;
      (void)record_names(ref);  // the caller gets an error in any case
      ref.held->leave_in_doubt();
    }
  }

  /// Before the reply, blames every child that missed the change on those that have it.
  Result<Void> record_failures(const Answers<F>& answers, ChildSet ok, ChildSet behind) {
    if (ok != group_.all()) pending_heal_ |= ok;
    bool has_unblamed = false;
    for (const auto& ref : refs_)
      has_unblamed = has_unblamed || (ref.uses_changelog && ref.held->has_unblamed());
    if (!behind.empty() || has_unblamed) {
      forget_what_is_readable();
      for (auto& ref : refs_) ref.held->exclude(behind);
      if (!seek_quorum(ok & members())) return group_.raise(Errno::notconn);
    }
    TRY_VOID(blame_on_new_entry(answers, ok - with_old_file(answers, ok & members())));
    if (ok != group_.all()) TRY_VOID(record_names());
    if (!behind.empty() || has_unblamed)
      for (auto& ref : refs_)
        if (ref.uses_changelog) TRY_VOID(ref.held->fail(behind));
    if (!seek_quorum(ok & members())) return group_.raise(Errno::notconn);
    return Void{};
  }

  /// A granular heal examines only indexed names, and none are indexed while all children are up.
  Result<Void> record_names() {
    for (auto& ref : refs_) TRY_VOID(record_names(ref));
    return Void{};
  }
  static Result<Void> record_names(EagerLocks::LockRef& ref) {
    if (!ref.uses_changelog || std::exchange(ref.has_recorded_names, true)) return Void{};
    return ref.held->record_names(ref.index_names);
  }

  /// The children that returned an old data file for a new linkto file. A linkto file has the gfid
  /// of a file on another subvolume; a brick that missed the migration still has that file, and
  /// links the name to it.
  ChildSet with_old_file(const Answers<F>& answers, ChildSet having) const {
    ChildSet old;
    if constexpr (std::same_as<F, Mknod>)
      if (op_.xdata.contains(keys::internal_fop))
        for (const std::size_t child : having) {
          const Iatt& stat = (*answers[child])->stat;
          if (stat.size > 0 || (stat.mode & 07777) != (op_.mode & 07777)) old.add(child);
        }
    return (having - old - group_.arbiters()).empty() ? ChildSet() : old;
  }

  /// Blames the children that lack a new object on the object too, for what it will need once heal
  /// has created it there.
  Result<Void> blame_on_new_entry(const Answers<F>& answers, ChildSet ok) {
    if constexpr (AnyOf<F, Create, Put, Mknod, Mkdir>) {
      const ChildSet having = ok & members();
      const ChildSet lacking = group_.all() - having;
      if (lacking.empty()) return Void{};
      const Iatt& stat = (*answers[having.front()])->stat;
      if (!is_new_object(op_, stat)) return Void{};
      const ChildSet failing = having - blame_for_new(group_, call_, stat, having, lacking);
      // Another client may have rolled this change back. Other changes still need the shared lock.
      if (!seek_quorum(members() - failing)) return group_.raise(Errno::notconn);
      for (auto& ref : refs_) ref.held->exclude(failing);
    }
    return Void{};
  }

  // partial_change.h
  ChildSet valid_successes(const Answers<F>& answers);
  void roll_back(const Answers<F>& answers);
  void blame_torn(const Answers<F>& answers, ChildSet ok);
  bool have_missed_names(ChildSet ok, ChildSet refusers);

  // reply.h
  ReplySources reply_sources(const Answers<F>& answers, ChildSet good);
  Result<Reply> merge(Answers<F>& answers, ChildSet good);

  Group& group_;
  EagerLocks& locks_;
  GoodReplicas& replicas_;
  ChildSet& pending_heal_;
  const ChildSet& clean_;
  WriteSender& writes_;
  NameAgreement& name_agreement_;
  Call& call_;
  F& op_;
  std::vector<EagerLocks::LockRef> refs_;
  std::optional<SetattrWithLock> with_lock_;
  std::optional<NameAttempt> attempt_;
  ChildSet behind_;           ///< The children that were stale at the last assessment.
  Answers<F> sync_failures_;  ///< Of a synchronous change; only the failures among them matter.
  bool others_wait_ = false;
  bool drops_condition_ = false;  ///< A stale replica could not evaluate that of the rename.
  bool is_refused_by_all_ = false, must_not_repeat_ = false;
  bool lacks_good_replica_ = false;  ///< See forget_outdated_assessments().
  bool is_sent_ = false;  ///< Until the change itself is sent, it cannot have taken effect.
};

}  // namespace ashlar::replicate
