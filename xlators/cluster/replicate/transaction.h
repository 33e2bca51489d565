#pragma once

#include "core/reply_attributes.h"
#include "protocol/entry_keys.h"
#include "protocol/inode_keys.h"
#include "xlators/cluster/common/mode_change.h"
#include "xlators/cluster/common/victim.h"
#include "xlators/cluster/replicate/entry.h"
#include "xlators/cluster/replicate/failed_sync.h"
#include "xlators/cluster/replicate/good_copies.h"
#include "xlators/cluster/replicate/removal.h"
#include "xlators/cluster/replicate/verdict.h"

namespace ashlar::replicate {

/// What transactions work with.
struct Engine {
  Group& group;
  EagerLocks& locks;
  GoodCopies& copies;
  ChildSet& owing;  ///< Children whose bricks tell that something waits for heal.
};

/// A change of all children, so that no failure that the quorum permits loses it once it is
/// answered: every child that may lack it is blamed on enough of those that have it.
///
/// order  lock, mark, change, blame, answer; unmark and unlock come later, see Tenure and
/// EagerLocks
/// cost   warm 1 round trip, and for the first write to a new file; cold 2 (lock, and the mark with it), for data on
///        GlusterFS's bricks 3.
///        While a child is away: cold +2, names in its index +1, a new object +1. When a child
///        fails: +1. To remove a name while something waits for heal: +1.
/// source `spec/cluster.md` §3.3; it differs in that absent children are blamed before the change
template <Change F>
class Transaction {
 public:
  using Reply = typename F::Reply;
  Transaction(Engine& engine, Call& call, F& op)
      : group_(engine.group),
        locks_(engine.locks),
        copies_(engine.copies),
        owing_(engine.owing),
        call_(call),
        op_(op) {}

  /// Suspends; not interruptible.
  /// errors  notconn: too few children are up, or hold it · io: split brain · what children say
  Result<Reply> run() {
    Result<Reply> reply = lock_and_change();
    if constexpr (AnyOf<F, Write, Fsync>)
      if (is_synchronous()) TRY_VOID(report_sync_error(reply.has_value()));
    // Distribute looks elsewhere for what is gone, and not for what may be there. A brick that was away may still have a
    // directory that others have removed, and make something in it.
    if constexpr (!std::same_as<F, Rename>)
      if (!reply && (reply.error() == Errno::notconn || reply.error() == Errno::io) &&
          copies_.is_gone(call_, changed_object(op_)))
        return group_.raise(Errno::stale);
    // Distribute must know whether a rename that failed may have been carried out all the same.
    if constexpr (std::same_as<F, Rename>)
      if (!reply && !is_sent_) reply.error().xdata.set_int(rename_keys::not_sent, 1);
    return reply;
  }

  /// As run(), for an fsync that was already sent without a lock. The failures among `answers` stand.
  Result<Reply> run_after(Answers<F> answers) {
    sync_failures_ = std::move(answers);
    return run();
  }

 private:
  /// The caller expects the file's data to be on disk afterwards.
  bool is_synchronous() const {
    if constexpr (std::same_as<F, Write>)
      return op_.fd && ((static_cast<std::int32_t>(op_.flag) | op_.fd->flags()) & O_DSYNC) != 0;
    else
      return std::same_as<F, Fsync>;
  }

  /// Records the disk errors of a sync that is not acknowledged, and returns what the fd has to report. Suspends.
  Result<Void> report_sync_error(bool is_acknowledged) {
    const ChildSet losers = with_disk_error(sync_failures_);
    if (!is_acknowledged && !losers.empty())
      note_failed_sync(group_, copies_, op_.fd->inode(), losers,
                       sync_failures_[losers.front()]->error());
    return take_sync_error(group_, copies_, *op_.fd);
  }

  Result<Reply> lock_and_change() {
    Shield shield;
    if (!is_complete(op_)) return group_.raise(Errno::inval, "the request names no object");
    TRY_VOID(may_begin());
    Result<Void> locked = lock();
    Result<Reply> reply = locked ? change() : Result<Reply>(std::unexpected(locked.error()));
    // Without an fd the mark could not be taken away any more once the file is removed.
    const bool ends_now = others_wait_ || std::same_as<F, Truncate>;
    for (EagerLocks::Share& share : shares_) locks_.leave(std::move(share), ends_now);
    return reply;
  }

  static constexpr ChangeType type = change_type<F>;

  Result<Void> may_begin() {
    const ChildSet up = group_.up();
    if (up.empty() || !group_.quorum().is_met(up)) return group_.raise(Errno::notconn);
    if (group_.options().consistent_io && up != group_.all())
      return group_.raise(Errno::notconn, "consistent-io is on and a brick is down");
    if constexpr (!DataChange<F>)
      for (const Lockee& lockee : lockees_of(op_)) {
        if (lockee.has_marks) {
          TRY(const ChildSet good, copies_.good_for(type, call_, lockee.inode));
          behind_ |= up - good - group_.arbiters();
        } else if (!owing_.empty()) {
          heal_victim(lockee.inode);
        }
      }
    return Void{};
  }

  /// Whether a directory is empty, as many as a change needs must know. Suspends.
  void heal_victim(const InodePtr& victim) {
    constexpr int tries_max = 100;
    for (int i = 0; i < tries_max; ++i) {
      const auto good = copies_.good_now(ChangeType::entry, call_, victim);
      if (!good || is_quorum((*good | group_.arbiters()) & group_.up())) return;
      if (!copies_.heal_first || !copies_.heal_first(ChangeType::entry, call_, victim)) return;
    }
  }

  Result<Void> lock() {
    for (const Lockee& lockee : lockees_of(op_)) {
      TRY(EagerLocks::Share share, locks_.join(lockee, call_));
      shares_.push_back(std::move(share));
    }
    return Void{};
  }

  /// Those that hold every lock and have had every change under them.
  ChildSet members() const {
    ChildSet members = group_.all();
    for (const auto& share : shares_) members &= share.tenure->members();
    return members;
  }
  bool is_quorum(ChildSet children) const {
    return !children.empty() && group_.quorum().is_met(children);
  }

  /// A child that one tenure has lost takes no part for the others either.
  void agree_on_members() {
    const ChildSet agreed = members();
    for (auto& share : shares_) share.tenure->exclude(share.tenure->members() - agreed);
  }

  Result<Reply> change() {
    agree_on_members();
    for (auto& share : shares_)
      if (share.has_marks) {
        TRY(const ChildSet stale, copies_.distrust_unverified(type, call_, share.tenure->inode()));
        share.tenure->distrust(stale);
        TRY(share.has_noted_names, share.tenure->prepare(share.index_names));
      }
    agree_on_members();
    if constexpr (Counts<F>) TRY_VOID(check_copies_agree());
    if constexpr (RemovesName<F>) {
      TRY_VOID(leave_out_who_cannot_tell());
      TRY_VOID(find_names_to_remove());
    }
    const ChildSet targets = members();
    if (!is_quorum(targets)) return group_.raise(Errno::notconn);
    is_sent_ = true;
    F op = request();
    if constexpr (std::same_as<F, Create>) {
      const TenurePtr tenure = locks_.begin_with(op, targets, call_);
      Answers<F> answers = group_.wind_all(targets, call_, op);
      if (tenure) tenure->take(answers);
      Result<Reply> reply = settle(answers);
      if (tenure) locks_.keep_new(tenure, reply ? reply->fd : FdPtr());
      return reply;
    } else {
      if constexpr (AnyOf<F, Write, Fsync>)
        if (is_synchronous()) return change_durably(op, targets);
      Answers<F> answers = send(op, targets);
      return settle(answers);
    }
  }

  /// A child that failed before is not asked again, because it would succeed without the data.
  Result<Reply> change_durably(F& op, ChildSet targets) {
    const ChildSet failed_before = failed(sync_failures_) & targets;
    Answers<F> answers = send(op, targets - failed_before);
    sync_failures_.resize(group_.size());
    for (const std::size_t child : failed(answers)) sync_failures_[child] = answers[child];
    for (const std::size_t child : failed_before) answers[child] = sync_failures_[child];
    return settle(answers);
  }

  Answers<F> send(F& op, ChildSet targets) {
    if constexpr (AnyOf<F, Unlink, Rename>) {
      const bool is_calm = owing_.empty() && targets == group_.all();
      Removal<F> removal(group_, copies_, call_, good() - behind_, is_calm,
                         [this](ChildSet lost) { return leave_out(lost).has_value(); });
      if (is_calm || op.xdata.contains(only_linkto)) return removal.send_in_order(op, targets);
      const Answers<Lookup> found = group_.wind_all(targets, call_, cluster::lookup_of_victim(op));
      // What too few carry out is left in doubt.
      is_sent_ = is_quorum(members());
      if (!is_sent_) return removal.refused_by(targets, group_.raise(Errno::notconn).error());
      return removal.send_keeping_file(op, targets, found);
    } else {
      return cluster::wind_to_all_alike(group_, targets, good() - behind_, call_, op);
    }
  }

  /// What is added to copies that differ makes each of them wrong in its own way, and heal takes one of them.
  /// errors  again: they may differ, and can be healed
  Result<Void> check_copies_agree() {
    Tenure& tenure = *shares_.front().tenure;
    if (!op_.xdata.contains(counter_keys::was_read) || !group_.quorum().may_heal(members()))
      return Void{};
    if (!tenure.finds_doubt()) return Void{};
    tenure.close();
    return group_.raise(Errno::again, "a change was cut short here; heal comes first");
  }

  /// Whether a directory is empty, a child does not know whose copy of it is behind.
  /// cost  0, or 1 round trip where somebody is away or seems behind: others may have been blamed meanwhile
  /// errors  notconn: too few are left
  Result<Void> leave_out_who_cannot_tell() {
    for (const auto& share : shares_) {
      if (share.has_marks) continue;
      const InodePtr victim = share.tenure->inode();
      // Who lacked it while another client was making it is not behind.
      const InodeState* known = copies_.find_state(*victim);
      const bool seems_whole = !known || (known->readable.data | group_.arbiters()) == group_.all();
      if (members() != group_.all() || !seems_whole) copies_.forget(*victim);
      const auto good = copies_.good_now(ChangeType::entry, call_, victim);
      if (!good) {
        TRY_VOID(check_alike_empty(victim));
        continue;
      }
      const ChildSet behind = members() - *good - group_.arbiters();
      if (!behind.empty()) TRY_VOID(leave_out(behind));
    }
    return Void{};
  }

  /// They are blamed for the change, and take no part in it. errors  notconn: too few are left · io: none that is good
  Result<Void> leave_out(ChildSet children) {
    for (const auto& share : shares_) share.tenure->exclude(children);
    if (!is_quorum(members())) return group_.raise(Errno::notconn);
    TRY_VOID(note_names());
    for (const auto& share : shares_)
      if (share.has_marks) TRY_VOID(share.tenure->fail(children));
    return Void{};
  }

  /// No copy of the directory is better than another: those that are empty must not go while others have something.
  /// cost  2 round trips for each child. errors  notconn: they differ · a child's
  Result<Void> check_alike_empty(const InodePtr& victim) {
    Call own{.pid = call_.pid};
    ChildSet empty, filled;
    for (const std::size_t child : members()) {
      const auto names = names_on(group_, own, victim, child);
      if (!names && names.error() != Errno::noent && names.error() != Errno::stale)
        return std::unexpected(names.error());
      (names && !names->empty() ? filled : empty).add(child);
    }
    if (empty.empty() || filled.empty()) return Void{};
    return group_.raise(Errno::notconn, "no brick that is there knows whether it is empty");
  }

  /// Where too few children are known to be good, others may lack the name: then none may remove
  /// it, as the change could be neither completed nor taken back.
  /// cost  0, or 1 round trip. errors  notconn: too few have it
  Result<Void> find_names_to_remove() {
    const ChildSet targets = members();
    ChildSet known = targets - behind_;
    for (const auto& share : shares_)
      if (share.has_marks && share.tenure->good()) known &= *share.tenure->good();
    if (is_quorum(known)) return Void{};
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
    if (having.empty() || is_quorum(having)) return Void{};
    return group_.raise(Errno::notconn, "too few of the bricks that are there have this name");
  }

  /// The op as children get it.
  F request() const {
    F op = op_;
    if constexpr (Counts<F>) op.xdata.erase(counter_keys::was_read);
    if (removes_known_directory(op)) op.xdata.set_int(victim_keys::is_locked, 1);
    if constexpr (std::same_as<F, Write>) {
      op.xdata.set_uint(keys::open_active_fd_count, 4);
      op.xdata.set_text(keys::inodelk_dom_count, group_.domain());
      op.xdata.set_uint(keys::write_is_append, 4);
    }
    return op;
  }

  /// Children with good copies, as far as that is known.
  ChildSet good_of(const EagerLocks::Share& share) const {
    const bool is_known = share.has_marks && share.tenure->good();
    return (is_known ? *share.tenure->good() : group_.all()) - group_.arbiters();
  }
  /// The same of all that is changed.
  ChildSet good() const {
    ChildSet good = group_.all();
    for (const auto& share : shares_) good &= good_of(share);
    return good;
  }
  /// Of each directory that is changed, another child may have the only good copy.
  bool is_on_good_copies(ChildSet done) const {
    return std::ranges::none_of(shares_,
                                [&](const auto& share) { return (good_of(share) & done).empty(); });
  }

  // --- What the answers mean --------------------------------------------------------------------

  Result<Reply> settle(Answers<F>& answers) {
    const ChildSet ok = full_successes<F>(answers);
    ChildSet behind = (succeeded(answers) - ok) | failed(answers);
    note_effects(answers, ok);
    if (ok.empty()) {
      const Error error = telling_error(answers);
      // All refused it alike: nothing has changed. Else somebody may have carried it out.
      const bool is_certain =
          refused_as(answers, error.code) == failed(answers) && error != Errno::notconn;
      if (is_certain) return std::unexpected(error);
    }
    if constexpr (EntryWrite<F> || AnyOf<F, Setxattr, Fsetxattr>)
      if (const ChildSet refused = refused_by_most<F>(answers, group_.size());
          is_quorum(refused) && !((good() - behind_) & refused).empty() &&
          give_up(answers, (ok | behind) - refused, refused))
        return std::unexpected(answers[refused.front()]->error());
    if (ok.empty()) {
      leave_in_doubt();
      return uncertain<F>(group_, answers, Errno::notconn);
    }
    // All good copies lack the change: to blame them would leave no good copy at all.
    if (!is_on_good_copies(ok)) {
      take_back(answers);
      leave_in_doubt();
      return uncertain<F>(group_, answers, Errno::io);
    }
    if (Result<Void> safe = record_failures(answers, ok, behind); !safe) {
      take_back(answers);
      leave_in_doubt();
      return uncertain<F>(group_, answers, safe.error());
    }
    if constexpr (!std::same_as<F, Fsync>)
      for (auto& share : shares_)
        if (share.tenure->type() != ChangeType::metadata)
          *group_.missed_changes(*share.tenure->inode()) |= group_.all() - (ok - behind_);
    Result<Reply> reply = merge(answers, ok & members());
    if constexpr (NewEntry<F> || std::same_as<F, Link>)
      if (reply) tell_of_refusals<F>(answers, *reply);
    return reply;
  }

  /// Most refuse it alike, and one of them is good: the others are behind, and may have carried out what
  /// must not be. Blames them. False: in doubt.
  bool give_up(const Answers<F>& answers, ChildSet others, ChildSet refused) {
    take_back(answers);
    forget_what_is_readable();
    for (auto& share : shares_) share.tenure->exclude(group_.all() - refused);
    ChildSet left = refused;
    for (auto& share : shares_) {
      const bool is_blamed = !share.has_marks || (note_names(share) && share.tenure->fail(others));
      // A directory that is gone needs no notes.
      if (is_blamed)
        left &= share.tenure->members();
      else if (!copies_.is_gone(call_, share.tenure->inode()))
        return false;
    }
    return is_quorum(left);
  }

  /// What a change means for the tenure that it is part of.
  void note_effects(const Answers<F>& answers, ChildSet ok) {
    if (ok.empty()) return;
    for (auto& share : shares_) share.tenure->note_change();
    Tenure& tenure = *shares_.front().tenure;
    if constexpr (std::same_as<F, Write>) {
      bool is_append = true;
      for (const std::size_t child : ok) {
        const Dict& xdata = (*answers[child])->xdata;
        is_append = is_append && xdata.get_int(keys::write_is_append).value_or(0) != 0;
        others_wait_ = others_wait_ || xdata.get_int(keys::inodelk_count).value_or(0) > 1;
      }
      if (!is_append && !is_synchronous()) tenure.note_unsynced(op_.fd);
    } else if constexpr (AnyOf<F, Fallocate, Discard, Zerofill>) {
      tenure.note_unsynced(op_.fd);
    } else if constexpr (std::same_as<F, Fsync>) {
      tenure.note_synced();
    }
  }

  void forget_what_is_readable() {
    for (auto& share : shares_) copies_.forget(*share.tenure->inode());
  }

  void leave_in_doubt() {
    forget_what_is_readable();
    for (auto& share : shares_) {
      if (!share.has_marks) continue;
      (void)note_names(share);  // the caller is told of the doubt in any case
      share.tenure->leave_in_doubt();
    }
  }

  /// A new object that too few children made goes again: another one may get its name, and two
  /// objects of one name are a split brain. What cannot be taken back from all that may have made
  /// it is left in doubt: others may see it by now, and must not lose it to the one that was asked.
  void take_back(const Answers<F>& answers) {
    if constexpr (NewEntry<F>) {
      const ChildSet out_of_reach =
          failed_with(answers, Errno::notconn) | (succeeded(answers) - members());
      if (!out_of_reach.empty()) return;
      ChildSet made;
      for (const std::size_t child : succeeded(answers) & members())
        if (is_new_object(op_, (*answers[child])->stat)) made.add(child);
      if constexpr (std::same_as<F, Mkdir>)
        (void)group_.wind_all(made, call_, Rmdir{.loc = op_.loc});
      else
        (void)group_.wind_all(made, call_, Unlink{.loc = op_.loc});
    }
  }

  /// Before the answer: every child that is behind is blamed on those that are not.
  Result<Void> record_failures(const Answers<F>& answers, ChildSet ok, ChildSet behind) {
    if (ok != group_.all()) owing_ |= ok;
    bool has_unblamed = false;
    for (const auto& share : shares_)
      has_unblamed = has_unblamed || (share.has_marks && share.tenure->has_unblamed());
    if (!behind.empty() || has_unblamed) {
      forget_what_is_readable();
      for (auto& share : shares_) share.tenure->exclude(behind);
      if (!is_quorum(ok & members())) return group_.raise(Errno::notconn);
    }
    TRY_VOID(mark_new_entry(answers, ok - with_old_file(answers, ok & members())));
    if (ok != group_.all()) TRY_VOID(note_names());
    if (!behind.empty() || has_unblamed)
      for (auto& share : shares_)
        if (share.has_marks) TRY_VOID(share.tenure->fail(behind));
    if (!is_quorum(ok & members())) return group_.raise(Errno::notconn);
    return Void{};
  }

  /// Heal looks only at names that were noted. While all were there, none was.
  Result<Void> note_names() {
    for (auto& share : shares_) TRY_VOID(note_names(share));
    return Void{};
  }
  static Result<Void> note_names(EagerLocks::Share& share) {
    if (!share.has_marks || std::exchange(share.has_noted_names, true)) return Void{};
    return share.tenure->note_names(share.index_names);
  }

  /// Distribute's linkto files have the gfid of a file that lies elsewhere. A brick that missed how the file went from here
  /// has it still, and gives it the name.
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

  /// A new object that some children lack: they are blamed on it too, for what it will need once
  /// heal has made it there.
  Result<Void> mark_new_entry(const Answers<F>& answers, ChildSet ok) {
    if constexpr (AnyOf<F, Create, Mknod, Mkdir>) {
      const ChildSet having = ok & members();
      const ChildSet lacking = group_.all() - having;
      if (lacking.empty()) return Void{};
      const Iatt& stat = (*answers[having.front()])->stat;
      if (!is_new_object(op_, stat)) return Void{};
      const ChildSet told = blame_for_new(group_, stat, having, lacking);
      for (auto& share : shares_) share.tenure->exclude(having - told);
    }
    return Void{};
  }

  // --- The answer -------------------------------------------------------------------------------

  /// Whom to believe about the file's attributes, and about its size.
  struct Tellers {
    ChildSet attributes, size;
  };
  /// Who has the names that it should have, or its mode, may still lack its data: heal fills files after it has made them.
  /// cost  0, or 1 round trip when it is not known who has good copies. Suspends then.
  Tellers tellers(const Answers<F>& answers, ChildSet good) {
    if constexpr (Counts<F>) {
      // A copy whose xattrs heal has not brought yet has counted from nothing.
      const Result<Readable> copies = copies_.readable(call_, shares_.front().tenure->inode());
      const ChildSet dressed = copies ? good & copies->metadata : good;
      return dressed.empty() ? Tellers(good, good) : Tellers(dressed, dressed);
    }
    const Iatt* stat = attributes_in(std::as_const(**answers[good.front()]));
    if (!stat || !stat->is_valid() || !stat->is_regular()) return {good, good};
    if constexpr (NewEntry<F>)
      if (is_new_object(op_, *stat)) return {good, good};
    const Result<Readable> readable = copies_.readable(call_, group_.inodes().intern(*stat));
    if (!readable) return {good, good};
    const ChildSet whole = good & readable->data, dressed = good & readable->metadata;
    if (const ChildSet best = whole & dressed; !best.empty()) return {best, best};
    return {dressed.empty() ? good : dressed, whole.empty() ? good : whole};
  }

  Result<Reply> merge(Answers<F>& answers, ChildSet good) {
    good = good - with_old_file(answers, good);
    const Inode& about = *shares_.front().tenure->inode();
    const auto [attributes, size] = tellers(answers, good);
    const std::size_t child = copies_.choose(attributes, about.gfid(), about.is_dir());
    Reply reply = std::move(**answers[child]);
    if (!size.contains(child))
      take_sizes(reply, **answers[copies_.choose(size, about.gfid(), about.is_dir())]);
    if constexpr (NewEntry<F>) {
      const InodePtr made = group_.inodes().intern(reply.stat);
      const ChildSet copies = good - group_.arbiters();
      // A file that was there before may be behind on some of them.
      if (is_new_object(op_, reply.stat))
        copies_.learn(*made, {.data = copies, .metadata = copies}, copies_.epoch());
      if constexpr (std::same_as<F, Create>) {
        if (!reply.fd) return group_.raise(Errno::io, "the brick's reply has no fd");
        std::array<FdPtr, children_max> fds;
        fds[child] = std::move(reply.fd);
        for (const std::size_t other : good)
          if (other != child) fds[other] = std::move((*answers[other])->fd);
        reply.fd = group_.make_fd(made, op_.flags, call_.pid, std::move(fds));
      }
    }
    return reply;
  }

  Group& group_;
  EagerLocks& locks_;
  GoodCopies& copies_;
  ChildSet& owing_;
  Call& call_;
  F& op_;
  std::vector<EagerLocks::Share> shares_;
  ChildSet behind_;           ///< Children whose copies lacked something when it was looked last.
  Answers<F> sync_failures_;  ///< Of a synchronous change; only the failures among them matter.
  bool others_wait_ = false;
  bool is_sent_ = false;  ///< The change itself; before it, nothing of it can have happened.
};

}  // namespace ashlar::replicate
