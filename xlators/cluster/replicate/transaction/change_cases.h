// What each kind of change adds to the steps of a transaction.
#pragma once

#include "protocol/inode_keys.h"
#include "xlators/cluster/common/directory_removal.h"
#include "xlators/cluster/common/mode_change.h"
#include "xlators/cluster/common/replace_check.h"
#include "xlators/cluster/replicate/failed_sync.h"
#include "xlators/cluster/replicate/transaction/deleted_file.h"
#include "xlators/cluster/replicate/transaction/new_entry.h"
#include "xlators/cluster/replicate/transaction/removal.h"
#include "xlators/cluster/replicate/transaction/transaction_base.h"
#include "xlators/cluster/replicate/transaction/verdict.h"

namespace ashlar::replicate {

/// Each step is a set of overloads, in the order in which Transaction calls them. The first
/// overload serves the fops that have no case of their own.
class ChangeCases : public TransactionBase {
 public:
  using TransactionBase::TransactionBase;

 protected:
  // --- Before the change -------------------------------------------------------------------------

  /// Whether the bricks support the change. `locked` has the members, once they are known.
  Result<Void> check_support(const auto&, std::optional<ChildSet>) const { return Void{}; }
  Result<Void> check_support(const Put& op, std::optional<ChildSet> locked) const {
    return group_.check_put(op, locked);
  }

  /// The checks under the locks whose failure must leave no trace.
  Result<Void> check_before_pre_op(const auto&) { return Void{}; }
  Result<Void> check_before_pre_op(const Link& op) {
    return check_linked_file(group_, call_, op, members());
  }
  /// Evaluates the condition of a rename or unlink before the pre-op, so that a refusal leaves no
  /// trace. If the members differ, those with a good replica of the directory decide. The bricks
  /// alone decide an unlink while none of them is known to be stale.
  /// cost  0 without a condition; else 1 round trip, and 1 more if the members differ
  template <AnyOf<Rename, Unlink> F>
  Result<Void> check_before_pre_op(const F& op) {
    if (!op.xdata.contains(replace_condition::key)) return Void{};
    if (std::same_as<F, Unlink> && pending_heal_.empty() && members() == group_.all())
      return Void{};
    const cluster::ReplacedName replaced(group_, call_, members(), op);
    ChildSet judges = is_quorum(replaced.answered()) ? replaced.answered() : ChildSet();
    if (replaced.alike(judges) != judges) {
      const InodePtr parent = cluster::lookup_of_removed(op).loc.parent;
      replicas_.forget(*parent);
      TRY(const ChildSet good, replicas_.good_now(ChangeType::entry, call_, parent));
      judges &= good;
    }
    drops_condition_ = !replaced.is_unanimous();
    return replaced.check(judges);
  }

  /// The checks that need the counters which the pre-op has read.
  Result<Void> check_after_pre_op(const auto&) { return Void{}; }
  /// Adding to counters that differ would make each replica wrong in its own way, and heal would
  /// then pick one of them.
  /// errors  again: the replicas may differ, and can be healed
  Result<Void> check_after_pre_op(const Counts auto& op) {
    HeldLock& held = *refs_.front().held;
    if (!op.xdata.contains(counter_keys::was_read) || !group_.quorum().may_heal(members()))
      return Void{};
    if (!held.finds_doubt()) return Void{};
    held.close();
    return group_.raise(Errno::again,
                        "an earlier change was interrupted; the counter must be healed first");
  }
  Result<Void> check_after_pre_op(const AnyOf<Unlink, Rmdir> auto& op) {
    TRY_VOID(exclude_stale_for_rmdir());
    return find_name_to_remove(op.loc, false);
  }
  Result<Void> check_after_pre_op(const Rename& op) {
    TRY_VOID(exclude_stale_for_rmdir());
    return find_name_to_remove(op.from, true);
  }

  /// Turns a copy of the caller's fop into the request for the children.
  void prepare(auto&) const {}
  void prepare(Counts auto& op) const { op.xdata.erase(counter_keys::was_read); }
  void prepare(RemovesName auto& op) const {
    if (drops_condition_) op.xdata.erase(replace_condition::key);
    if (removes_known_directory(op)) op.xdata.set_int(victim_keys::is_locked, 1);
  }
  void prepare(Write& op) const {
    op.xdata.set_uint(keys::open_active_fd_count, 4);
    op.xdata.set_text(keys::inodelk_dom_count, group_.domain());
    op.xdata.set_uint(keys::write_is_append, 4);
  }
  void prepare(Fsync& op) const {
    op.xdata.set_bytes(sync_keys::data_lock,
                       std::string(refs_.front().held->lock().call.lk_owner.view()));
  }

  // --- Sending the change ------------------------------------------------------------------------

  template <class F>
  Answers<F> send(F& op, ChildSet targets) {
    return group_.wind_all(targets, call_, op);
  }
  template <AnyOf<Setattr, Fsetattr> F>
  Answers<F> send(F& op, ChildSet targets) {
    std::optional<Answers<F>> sent;
    if (with_lock_) sent = with_lock_->take_answers(targets);
    return cluster::wind_attribute_change(group_, targets, good() - behind_, call_, op,
                                          std::move(sent));
  }
  Answers<Write> send(Write& op, ChildSet targets) {
    if (!is_synchronous(op)) return send_write(op, targets);
    return send_durably(targets, [&](ChildSet rest) { return send_write(op, rest); });
  }
  Answers<Fsync> send(Fsync& op, ChildSet targets) {
    writes_.await_sent(*refs_.front().held);
    return send_durably(targets, [&](ChildSet rest) { return group_.wind_all(rest, call_, op); });
  }
  Answers<Truncate> send(Truncate& op, ChildSet targets) {
    return truncate_even_if_deleted(group_, targets, good() - behind_, call_, op);
  }
  Answers<Ftruncate> send(Ftruncate& op, ChildSet targets) {
    return send_truncation(group_, targets, good() - behind_, call_, op);
  }
  Answers<Rmdir> send(Rmdir& op, ChildSet targets) {
    for (const auto& ref : refs_)
      if (!ref.uses_changelog) return ref.held->send_rmdir(targets, call_, op);
    return group_.wind_all(targets, call_, op);
  }
  template <AnyOf<Unlink, Rename> F>
  Answers<F> send(F& op, ChildSet targets) {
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
  }
  Answers<Mkdir> send(Mkdir& op, ChildSet targets) { return send_with_first_lock(op, targets); }
  /// The request also takes the lock for the file's first write.
  Answers<Create> send(Create& op, ChildSet targets) {
    lock_of_new_file_ = locks_.request_with_create(op, targets, call_);
    Answers<Create> answers = send_with_first_lock(op, targets);
    if (lock_of_new_file_) lock_of_new_file_->adopt_created(answers);
    return answers;
  }

  // --- Evaluating the answers --------------------------------------------------------------------

  /// As full_successes(). If two replicas have renamed different objects, the good one decides.
  /// cost  0, or 1 round trip for such a tie. Suspends.
  template <class F>
  ChildSet valid_successes(const F&, const Answers<F>& answers) {
    return full_successes<F>(answers);
  }
  ChildSet valid_successes(const Rename& op, const Answers<Rename>& answers) {
    const ChildSet ok = full_successes<Rename>(answers), other = succeeded(answers) - ok;
    if (ok.size() != 1 || other.size() != 1) return ok;
    forget_what_is_readable();
    const auto current = replicas_.good_now(type_, call_, op.from.parent);
    return current && (*current & succeeded(answers)) == other ? other : ok;
  }

  /// Updates the lock's state after the children in `ok` have made the change.
  void record_effects(const auto&, const auto&, ChildSet) {}
  void record_effects(const Write& op, const Answers<Write>& answers, ChildSet ok) {
    bool is_append = true;
    for (const std::size_t child : ok) {
      const Dict& xdata = (*answers[child])->xdata;
      is_append = is_append && xdata.get_int(keys::write_is_append).value_or(0) != 0;
      if (xdata.get_int(keys::inodelk_count).value_or(0) > 1) locks_.on_contention(refs_.front());
    }
    if (!is_append && !is_synchronous(op)) refs_.front().held->set_unsynced(op.fd);
  }
  void record_effects(const AnyOf<Fallocate, Discard, Zerofill> auto& op, const auto&, ChildSet) {
    refs_.front().held->set_unsynced(op.fd);
  }
  void record_effects(const CopyFileRange& op, const auto&, ChildSet) {
    refs_.front().held->set_unsynced(op.to);
  }
  void record_effects(const Fsync& op, const auto&, ChildSet) {
    if (!op.xdata.contains(sync_keys::early)) refs_.front().held->set_synced();
  }

  /// The children that returned an old data file for a new linkto file. A linkto file has the gfid
  /// of a file on another subvolume; a brick that missed the migration still has that file, and
  /// links the name to it.
  ChildSet with_old_file(const auto&, const auto&, ChildSet) const { return {}; }
  ChildSet with_old_file(const Mknod& op, const Answers<Mknod>& answers, ChildSet having) const {
    ChildSet old;
    if (op.xdata.contains(keys::internal_fop))
      for (const std::size_t child : having) {
        const Iatt& stat = (*answers[child])->stat;
        if (stat.size > 0 || (stat.mode & 07777) != (op.mode & 07777)) old.add(child);
      }
    return (having - old - group_.arbiters()).empty() ? ChildSet() : old;
  }

  /// Blames the children that lack a new object on the object too, for what it will need once heal
  /// has created it there.
  Result<Void> blame_on_new_entry(const auto&, const auto&, ChildSet) { return Void{}; }
  Result<Void> blame_on_new_entry(const AnyOf<Create, Put, Mknod, Mkdir> auto& op,
                                  const auto& answers, ChildSet ok) {
    const ChildSet having = ok & members();
    const ChildSet lacking = group_.all() - having;
    if (lacking.empty()) return Void{};
    const Iatt& stat = (*answers[having.front()])->stat;
    if (!is_new_object(op, stat)) return Void{};
    const ChildSet failing = having - blame_for_new(group_, call_, stat, having, lacking);
    // Another client may have rolled this change back. Other changes still need the shared lock.
    if (!seek_quorum(members() - failing)) return group_.raise(Errno::notconn);
    for (auto& ref : refs_) ref.held->exclude(failing);
    return Void{};
  }

  /// Undoes what can be undone of a change that too few children have made.
  void roll_back(const auto&, const auto&) {}
  void roll_back(const Rename& op, const Answers<Rename>& answers) {
    keep_old_link(group_, op, answers, succeeded(answers) & members());
  }
  /// Removes a new object that too few children created. Another object could get its name, which
  /// would be a split brain. If a child that may have it is unreachable, the object is left in
  /// doubt instead: other clients may be using it, and must not lose it.
  template <NewEntryOrPut F>
  void roll_back(const F& op, const auto& answers) {
    const ChildSet out_of_reach =
        failed_with(answers, Errno::notconn) | (succeeded(answers) - members());
    if (!out_of_reach.empty()) return;
    ChildSet made;
    for (const std::size_t child : succeeded(answers) & members())
      if (is_new_object(op, (*answers[child])->stat)) made.add(child);
    using Undo = std::conditional_t<std::same_as<F, Mkdir>, Rmdir, Unlink>;
    (void)group_.wind_all(made, call_, Undo{.loc = op.loc});
  }

  /// Makes readers and heal prefer the replicas in `ok`, which have all of a change of the data, to
  /// those that may have a part of it. They would also prefer a replica whose disk has failed in a
  /// truncation, because it is longer.
  /// cost  0, or 2 round trips. Suspends.
  void blame_torn(const auto&, const auto&, ChildSet) {}
  template <AnyOf<Write, Truncate, Ftruncate, Fallocate, Discard, Zerofill> F>
  void blame_torn(const F&, const auto& answers, ChildSet ok) {
    ChildSet torn = succeeded(answers) - ok;
    // A write reports its progress as a short count. The other changes can only fail.
    if (!std::same_as<F, Write>) torn |= failed_with(answers, Errno::io);
    if (torn.empty()) return;
    blame_unless_last(group_, replicas_, refs_.front().held->inode(), torn,
                      AnyOf<F, Truncate, Ftruncate> ? Shorter::may_be_good : Shorter::is_stale);
  }
  void blame_torn(const CopyFileRange& op, const auto& answers, ChildSet ok) {
    const ChildSet torn = (succeeded(answers) - ok) | failed_with(answers, Errno::io) |
                          failed_with(answers, Errno::nospc);
    if (!torn.empty()) blame_unless_last(group_, replicas_, op.to->inode(), torn);
  }

  /// Keeps or releases the lock that came with a new file, once the outcome is known.
  void settle_new_lock(const auto&, const auto&) {}
  void settle_new_lock(const Create&, const Result<Create::Reply>& reply) {
    if (const HeldLockPtr held = std::move(lock_of_new_file_))
      locks_.keep_created(held, reply ? reply->fd : FdPtr());
  }

  /// Runs after the last attempt. An error that it returns takes the place of the reply.
  Result<Void> conclude(const auto&, auto&) { return Void{}; }
  Result<Void> conclude(const Write& op, Result<Write::Reply>& reply) {
    reply = append_keys::with_verdict(op, std::move(reply), is_sent_ && !is_refused_by_all_);
    return is_synchronous(op) ? report_sync_error(*op.fd, reply.has_value()) : Void{};
  }
  Result<Void> conclude(const Fsync& op, Result<Fsync::Reply>& reply) {
    return report_sync_error(*op.fd, reply.has_value());
  }

  Answers<Fsync> sync_failures_;  ///< Of a synchronous change; only the failures among them matter.
  bool is_refused_by_all_ = false;

 private:
  /// The caller expects the file's data to be on disk afterwards.
  static bool is_synchronous(const Write& op) {
    return op.fd && ((static_cast<std::int32_t>(op.flag) | op.fd->flags()) & O_DSYNC) != 0;
  }

  /// An attached setattr needs the metadata lock. Waiting for that could deadlock with heal, so it
  /// is dropped unless the lock is held; the caller then sends it by itself.
  Answers<Write> send_write(Write& op, ChildSet targets) {
    if (!op.xdata.contains(compound_keys::then_setattr))
      return writes_.send(call_, op, targets, *refs_.front().held);
    std::optional<EagerLocks::LockRef> ref;
    if (targets == group_.all()) ref = locks_.share_attributes(op.fd->inode());
    if (!ref) compound_keys::take_setattr(op.xdata);
    const std::uint32_t generation = group_.generation();
    Answers<Write> answers = group_.wind_all(targets, call_, op);
    writes_.learn(*op.fd->inode(), generation, answers);
    if (!ref) return answers;
    ref->held->record_change();
    if (has_partial_setattr(group_, answers)) ref->held->leave_in_doubt();
    locks_.release(*std::move(ref), false);
    return answers;
  }

  /// A child that failed before is not asked again, because it would succeed without the data.
  template <class Send>
  std::invoke_result_t<Send, ChildSet> send_durably(ChildSet targets, Send send_to) {
    const ChildSet failed_before = failed(sync_failures_) & targets;
    auto answers = send_to(targets - failed_before);
    sync_failures_.resize(group_.size());
    for (const std::size_t child : failed(answers))
      sync_failures_[child] = std::unexpected(answers[child]->error());
    for (const std::size_t child : failed_before)
      answers[child] = std::unexpected(sync_failures_[child]->error());
    return answers;
  }

  /// Records the disk errors of a sync that is not acknowledged, and returns what the fd has to
  /// report. Suspends.
  Result<Void> report_sync_error(Fd& fd, bool is_acknowledged) {
    const ChildSet losers = with_disk_error(sync_failures_);
    if (!is_acknowledged && !losers.empty())
      record_failed_sync(group_, replicas_, fd.inode(), losers,
                         sync_failures_[losers.front()]->error());
    return take_sync_error(group_, fd);
  }

  /// The request also takes the lock that the next changes of the new object will need.
  template <class F>
  Answers<F> send_with_first_lock(F& op, ChildSet targets) {
    const HeldLockPtr first = locks_.request_first(op, targets, call_);
    Answers<F> answers = group_.wind_all(targets, call_, op);
    if (first) locks_.keep_first(first, with_first_lock(answers));
    return answers;
  }

  HeldLockPtr lock_of_new_file_;
  bool drops_condition_ = false;  ///< A stale replica could not evaluate that of the rename.
};

}  // namespace ashlar::replicate
