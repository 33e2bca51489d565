// The children of a cluster translator, their connections, and their fds.
#pragma once

#include <array>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <unordered_set>
#include <vector>

#include "core/xlator.h"
#include "protocol/cluster/directory_sync.h"
#include "protocol/cluster/lost_writes.h"
#include "protocol/cluster/missing_file.h"
#include "protocol/compound/atomic_put.h"
#include "protocol/fops/blocking.h"
#include "protocol/fops/effects.h"
#include "protocol/lock_keys.h"
#include "protocol/quota_keys.h"
#include "xlators/cluster/common/answers.h"
#include "xlators/cluster/common/sync_ledger.h"

namespace ashlar::cluster {

/// A connection number for each child. A lock is valid only on the connection that took it.
using Sessions = std::array<std::uint32_t, children_max>;
/// Held by a request or a lock that can use only the connections which existed when it began.
using SessionsInUse = std::shared_ptr<const Sessions>;

/// The POSIX locks of an fd, as its reads and writes see them. SetLocks implements it.
class FdLocks {
 public:
  virtual ~FdLocks() = default;
  /// Whether the locks, if there are any, are known to exclude other clients. Does not suspend.
  virtual bool are_certain() const = 0;
  /// Returns whether the fd may be used. Suspends to recover the locks unless they are certain.
  virtual bool confirm() = 0;
};

/// A brick rejects the requests that meet an undecided change of names. NameAgreement implements
/// the client's response. prepare() and resolve() may suspend.
class UndecidedNames {
 public:
  /// What a request remembers of its last rejection, to recognize that it makes no progress.
  struct Rejection {
    std::string changes;
    Nanos first_at{0};
    std::int64_t while_in_progress = 0;  ///< Counts the rejections for changes in progress.
  };

  virtual ~UndecidedNames() = default;
  /// Adds the outcomes that the child does not know yet to a request.
  virtual void prepare(std::size_t child, Dict& xdata, bool concerns_names, bool reaches_brick,
                       const Rejection& previous) = 0;
  /// If the error is such a rejection, has the changes decided and returns true.
  virtual Result<bool> resolve(const Error& refusal, Rejection& previous) = 0;
  /// Makes a self-heal daemon decide the changes that their owners have left, without a delay.
  virtual void collect_soon() = 0;
};

using ledger::MissedChanges;

/// The state of an fd that was opened through the group. `fds` is null for a child on which the
/// file is not open.
struct OpenFd final : Slot {
  ~OpenFd() override {
    if (on_release) on_release();
  }

  std::function<void()> on_release;  ///< Must not suspend.
  std::array<FdPtr, children_max> fds;
  std::shared_ptr<void> partial_open;  ///< The entry of PartialOpens, which ends with the fd.
  std::int32_t flags = 0;              ///< The flags with which the children open the file.
  ledger::LossCount losses_seen = 0;
  std::unique_ptr<FdLocks> locks;  ///< Null until SetLocks gets a request for a lock.
  bool has_locks = false;          ///< For stripe: the fd may hold POSIX locks on the first child.
  /// A directory entry that was returned, kept for resuming the listing on another child.
  struct ListedEntry {
    std::uint64_t offset;  ///< The offset after the entry; offsets differ between children.
    std::size_t name;      ///< The hash of the name.
    std::uint32_t child;
  };
  std::vector<ListedEntry> listed;  ///< From the first entry to the reader's position.
  bool has_failed_over = false;     ///< `listed` has entries of several children.
  /// Set if the listing has acquired a delegation from bricks that have named all entries on which
  /// they may differ. It holds those entries.
  std::optional<std::unordered_set<Gfid, GfidHash>> unsettled;
};

/// The children of a cluster translator: which of them are up, and how fops are sent to them.
class ChildGroup {
 public:
  struct Child {
    Xlator* xlator = nullptr;
    bool is_up = false;
    bool has_reported = false;
    /// The brick has done a compound operation (protocol/compound_keys.h) on this connection.
    bool supports_compound = false;
    /// The brick has confirmed compound_keys::has_steps on this connection.
    bool supports_steps = false;
    std::uint32_t session = 0;  ///< Grows on each connect and disconnect.
    std::uint32_t reading = 0;  ///< The number of reads in flight.
    Nanos latency{0};           ///< The smoothed latency of reads.
  };

  ChildGroup(Xlator& self, const std::vector<Xlator*>& xlators);
  virtual ~ChildGroup() = default;
  ChildGroup(const ChildGroup&) = delete;
  ChildGroup& operator=(const ChildGroup&) = delete;

  std::size_t size() const { return children_.size(); }
  Child& operator[](std::size_t child) { return children_[child]; }
  const Child& operator[](std::size_t child) const { return children_[child]; }
  std::optional<std::size_t> find(const Xlator& xlator) const;
  std::optional<std::size_t> find(std::string_view name) const;
  ChildSet all() const { return ChildSet::first_of(size()); }
  ChildSet up() const { return up_; }
  /// Grows whenever a child connects or disconnects, which invalidates cached knowledge of
  /// replicas.
  std::uint32_t generation() const { return generation_; }
  /// The UUID that names the directory of AnonymousInodes; empty if there can be none.
  virtual std::string_view anonymous_id() const { return {}; }
  /// Whether heal keeps objects in that directory when they lose their name.
  virtual bool keeps_anonymous_inodes() const { return !anonymous_id().empty(); }
  /// Whether a change is safe if only these children have it.
  virtual bool can_restore_from(ChildSet children) const { return children == all(); }
  /// The children whose acceptance of a change under a quota holds for all children.
  virtual ChildSet quota_deciders() const { return {}; }
  ledger::Account& account(Inode& inode) const { return ledger::account_of(inode, self_); }
  /// Never null. See ledger::Account::missed.
  MissedChanges* missed_changes(Inode& inode) const { return &account(inode).missed; }
  /// The group's name is the domain of its locks.
  const std::string& domain() const { return self_.name(); }
  Lane& lane() const { return self_.lane(); }
  Xlator& xlator() const { return self_; }
  InodeTable& inodes() const { return self_.inodes(); }
  std::size_t index() const { return self_.index(); }
  const Log& log() const { return log_; }
  std::unexpected<Error> raise(Errno code, std::string detail = {}) const {
    return fail(code, self_.name(), std::move(detail));
  }

  /// Records that a child has connected or disconnected.
  void set_child_up(std::size_t child, bool is_up);
  bool have_all_reported() const;
  /// Whether every child is up and has Child::supports_steps.
  bool all_support_steps() const;
  /// A set sends an atomic PUT only to all of its bricks. Call this before the directory is locked,
  /// and again with the children that hold the lock, whose replies show what they support.
  /// errors  opnotsupp: the caller must create the file in steps
  Result<Void> check_put(const Put& op, std::optional<ChildSet> locked = {}) const;
  Sessions sessions() const;
  /// The children of `set` that are still on the connection that `sessions` recorded.
  ChildSet same_session(ChildSet set, const Sessions& sessions) const;
  /// Records that work of `call` begins on the current connections. Heal is not recorded, because
  /// it repeats what fails.
  SessionsInUse use_sessions(const Call& call) const {
    return call.pid == pids::self_heal ? nullptr : current_sessions_;
  }
  /// For the unfinished work that began before a child connected or disconnected, returns the sets
  /// of children that it can still use.
  std::vector<ChildSet> used_by_earlier_work() const;

  /// Sends the fop to one child, substituting that child's fd.
  /// cost  1 round trip; 2 when an fd must be opened there first. Suspends.
  template <class F>
  Result<typename F::Reply> wind(std::size_t child, Call& call, F op) {
    if (!children_[child].is_up) return raise(Errno::notconn);
    if constexpr (AnyOf<F, Read, Write, Ftruncate, Fallocate, Discard, Zerofill>)
      if (op.fd && has_lost_locks(*op.fd)) return raise(Errno::badfd);
    if constexpr (FdFop<F>) {
      TRY(op.fd, child_fd(child, op.fd));
    } else if constexpr (std::same_as<F, CopyFileRange>) {
      if (has_lost_locks(*op.from) || has_lost_locks(*op.to)) return raise(Errno::badfd);
      TRY(op.from, child_fd(child, op.from));
      TRY(op.to, child_fd(child, op.to));
    }
    return wind_opened(child, call, op);
  }
  /// As wind(), for a fop that has the child's own fd already. Suspends.
  template <class F>
  Result<typename F::Reply> wind_opened(std::size_t child, Call& call, F& op) {
    // A POSIX lock can wait for months, and its request moves on to other children.
    const bool may_wait = std::same_as<F, Lk> && may_wait_for_others(op);
    const SessionsInUse in_use = may_wait ? nullptr : use_sessions(call);
    Result<typename F::Reply> reply = undecided_names ? send_when_decided(child, call, op)
                                                      : children_[child].xlator->fop(call, op);
    if (!reply) log_disk_error(child, F::name, reply.error());
    return reply;
  }
  /// Passes a flush to the children that are down, which would otherwise reclaim the
  /// released locks when they reconnect. May suspend.
  template <class F>
  void release_on_down_children(Call& call, F op) {
    const FdPtr fd = op.fd;
    const OpenFd* open = open_fd(*fd);
    for (const std::size_t child : all() - up()) {
      op.fd = open && open->fds[child] ? open->fds[child] : fd;
      (void)wind_opened(child, call, op);  // the child forgets the locks before it fails
    }
  }
  /// Sends the fop to all of `targets` in parallel.
  /// cost  1 round trip. Suspends.
  template <class F>
  Answers<F> wind_all(ChildSet targets, Call& call, const F& op) {
    if constexpr (AnyOf<F, Fsync, Fsyncdir>) return sync_all(targets, call, op);
    Answers<F> answers = wind_each<F>(targets, call, [&](std::size_t) { return op; });
    if constexpr (ChangesAttributes<F>) {
      const ChildSet done = succeeded(answers);
      if (Inode* const object = effects_of(op).object;
          object && !call.is_internal() && !done.empty() && done != all())
        missed_changes(*object)->add(all() - done);
    }
    return answers;
  }
  /// Sends `make(child)` to each of `targets` in parallel. Bricks near a quota limit can disagree.
  /// If one has accepted the change, the others are told to follow it, so that the copies stay
  /// equal. The same applies to an unlink that meets a file lock on only some of the bricks.
  /// cost  1 round trip; 2 after such a disagreement. Suspends.
  template <class F, class Make>
  Answers<F> wind_each(ChildSet targets, Call& call, Make make) {
    bool is_accepted = false;
    const auto send = [&](std::size_t child) {
      F op = make(child);
      if (is_accepted) op.xdata.set_int(quota_keys::accepted, 1);
      return wind(child, call, std::move(op));
    };
    Answers<F> answers = ask_all<F>(targets, send);
    if constexpr (AnyOf<F, Unlink, Rename>)
      if (const ChildSet left = yielded(answers); !left.empty() && !succeeded(answers).empty()) {
        Answers<F> repeated = ask_all<F>(left, [&](std::size_t child) {
          F op = make(child);
          file_lock::ignore_holder(op.xdata);
          return wind(child, call, std::move(op));
        });
        for (const std::size_t child : left) answers[child] = std::move(repeated[child]);
      }
    if constexpr (InodeWrite<F> || EntryWriteOrPut<F>) {
      const ChildSet refused = failed_with(answers, Errno::dquot);
      is_accepted = !refused.empty() && !(succeeded(answers) & quota_deciders()).empty();
      if (!is_accepted) return answers;
      Answers<F> repeated = ask_all<F>(refused, send);
      for (const std::size_t child : refused) answers[child] = std::move(repeated[child]);
    }
    return answers;
  }
  /// The children that have refused a removal because another client holds the file lock.
  template <class AnswersOfFop>
  static ChildSet yielded(const AnswersOfFop& answers) {
    return failed(answers).where(
        [&](std::size_t child) { return file_lock::has_yielded(answers[child]->error()); });
  }
  /// Runs `ask(child)`, which returns a Result<F::Reply>, for all of `targets` at once. Suspends.
  template <class F, class Ask>
  Answers<F> ask_all(ChildSet targets, Ask ask) {
    Answers<F> answers(size());
    const ChildSet missed = all() - up() - targets;
    parallel(targets, [&](std::size_t child) {
      answers[child].emplace(ask(child));
      return Void{};
    });
    examine(targets, answers, missed);
    if constexpr (AnyOf<F, Open, Create, Write>) share_least_disk_room(answers);
    return answers;
  }
  /// Lets the group react to the failures among the answers of `targets`, before the caller counts
  /// a quorum. ask_all() does this itself. `missed` were down when the requests were sent, and
  /// have not answered even if they are up now. May suspend.
  template <class AnswersOfFop>
  void examine(ChildSet targets, const AnswersOfFop& answers, ChildSet missed) {
    if (!examines_answers_) return;
    ChildSet unusable = (all() - up()) | missed, lacking = without_object(answers);
    // A child that reports an earlier loss works again.
    for (const std::size_t child : failed(answers) - with_earlier_loss(answers)) {
      const Error& error = answers[child]->error();
      if (error.xdata.contains(missing_file::key))
        lacking.add(child);
      else if (error == Errno::notconn || error == Errno::badfd || is_disk_error(error.code))
        unusable.add(child);
    }
    examine_answers(targets - unusable, unusable, lacking);
  }

  OpenFd* open_fd(Fd& fd) const { return fd.slots().get<OpenFd>(index()); }
  /// May suspend after a change of the connections.
  bool has_lost_locks(Fd& fd) const {
    const OpenFd* open = open_fd(fd);
    return open && open->locks && !open->locks->confirm();
  }
  /// Whether the fd has lost a POSIX lock, going by the children's answers to a request through it.
  /// Another client can hold the lock only if most of the children have lost it.
  template <class F>
  bool has_lost_locks(Fd& fd, const Answers<F>& answers) const {
    return has_lost_locks(fd) ||
           failed_with(answers, Errno::badfd).size() > succeeded(answers).size();
  }
  /// Returns the child's own fd. Opens the file on a child that was down at open time. May suspend.
  Result<FdPtr> child_fd(std::size_t child, const FdPtr& fd);
  /// Opens the object of an fd of this group on the child. Suspends; `fd` may end meanwhile.
  Result<FdPtr> open_on(std::size_t child, Fd& fd);
  /// The child's own fd if data may be read through it right now, and otherwise null.
  FdPtr opened_fd(std::size_t child, const FdPtr& fd) const {
    if (!children_[child].is_up) return {};
    if (fd->is_anonymous()) return fd;
    const OpenFd* open = open_fd(*fd);
    return open && (!open->locks || open->locks->are_certain()) ? open->fds[child] : FdPtr();
  }
  /// Creates the group's fd on top of the children's fds.
  FdPtr make_fd(const InodePtr& inode, std::int32_t flags, std::int32_t pid,
                std::array<FdPtr, children_max> fds) const;

  UndecidedNames* undecided_names = nullptr;  ///< Null unless changes of names are atomic.
  /// If it is set, make_fd() calls it. Must not suspend.
  std::function<void(Fd&)> on_new_fd;
  /// The leases that applications hold, by file and lease ID. No reconnect restores them.
  std::map<std::pair<Gfid, decltype(LeaseData::lease_id)>, SessionsInUse> leases;
  /// After contention, no change is sent together with its lock before this time.
  Nanos lock_first_after{0};

 protected:
  /// A sync has reached enough children, and those in `absent` were down throughout.
  virtual void on_sync_without(ChildSet absent, const Fd& fd) { record_sync_elsewhere(absent, fd); }
  /// Keeps children that were down throughout a sync from reporting the loss of what it has synced.
  void record_sync_elsewhere(ChildSet children, const Fd& fd);
  /// If `examines_answers_` is set, examine() calls this. `working` have
  /// answered, `lacking` do not have the object, and `unusable` are down or failing. May suspend.
  virtual void examine_answers(ChildSet /*working*/, ChildSet /*unusable*/, ChildSet /*lacking*/) {}
  bool examines_answers_ = false;

 private:
  /// The request stays on its connection, because its caller may hold locks there. Suspends.
  template <class F>
  Result<typename F::Reply> send_when_decided(std::size_t child, Call& call, const F& op) {
    const std::uint32_t session = children_[child].session;
    for (UndecidedNames::Rejection previous;;) {
      F copy = op;
      constexpr bool concerns_names = EntryWriteOrPut<F> || AnyOf<F, Lookup, Readdir, Readdirp>;
      // protocol/client answers some other requests itself, such as most flushes.
      constexpr bool reaches_brick =
          concerns_names || InodeWrite<F> || AnyOf<F, Inodelk, Finodelk, Entrylk, Fentrylk>;
      undecided_names->prepare(child, copy.xdata, concerns_names, reaches_brick, previous);
      if (children_[child].session != session) return raise(Errno::notconn);
      Result<typename F::Reply> reply = children_[child].xlator->fop(call, copy);
      if (reply) return reply;
      TRY(const bool is_resolved, undecided_names->resolve(reply.error(), previous));
      if (!is_resolved) return reply;
    }
  }

  /// A child that crashed reports once that it has lost unsynced changes. If the children that had
  /// all of them can restore them, recovery and heal repair that child, and the report must not put
  /// it behind again. Otherwise the changes are lost, and the success of a child in
  /// missed_changes() proves nothing. No success counts if a child knows that the loss is final.
  template <class F>
  Answers<F> sync_all(ChildSet targets, Call& call, const F& op) {
    const FdPtr keep = op.fd;
    MissedChanges& record = account(*keep->inode()).missed;
    const MissedChanges before = record;
    const ChildSet missed = before.children();
    const std::uint64_t began_in = generation();
    const auto send = [&](std::size_t child) { return wind(child, call, op); };
    Answers<F> answers = ask_all<F>(targets, send);
    for (const std::size_t child : failed(answers)) {
      Error error = answers[child]->error();
      if (!error.xdata.contains(lost_writes::final_key)) continue;
      error.xdata.set_int(recovery_keys::earlier_loss, 1);
      for (const std::size_t other : succeeded(answers))
        answers[other].emplace(std::unexpected(error));
      return answers;
    }
    const ChildSet lost = with_earlier_loss(answers);
    if (const ChildSet useless = before.since(lost_since(lost, *keep));
        !lost.empty() && !can_restore_from((succeeded(answers) | keepers(lost, *keep)) - useless)) {
      for (const std::size_t child : succeeded(answers) & useless)
        answers[child] = answers[lost.front()];
      return answers;
    }
    if (!lost.empty()) {
      Answers<F> repeated = ask_all<F>(lost, send);
      for (const std::size_t child : lost) answers[child] = std::move(repeated[child]);
    }
    // The record must outlast a heal, and a loss that the application has yet to learn of.
    if (call.pid == pids::self_heal) return answers;
    for (const std::size_t child : succeeded(answers))
      if ((*answers[child])->xdata.contains(recovery_keys::earlier_loss)) return answers;
    const ChildSet done = succeeded(answers);
    if (!can_restore_from(done - before.sinks())) return answers;
    if (can_restore_from(done - missed)) {
      if (generation() == began_in) on_sync_without(all() - up(), *keep);
    } else if (const Error* crash = known_crash(all() - done, *keep)) {
      if (directory_sync::is_internal(*keep)) return answers;
      for (const std::size_t child : done) answers[child].emplace(std::unexpected(*crash));
    }
    if (!op.datasync || !has_unsynced_attributes(*keep)) record.clear_after_sync(before);
    return answers;
  }
  /// The error of a child that has lost unsynced changes to the object in a crash, and has not
  /// reported that yet, or null. The children may be down.
  const Error* known_crash(ChildSet children, const Fd& fd);
  /// The time from which any of these children has lost changes to the object.
  Nanos lost_since(ChildSet children, const Fd& fd) const;
  /// The children that are known to have on their disks what these children have lost.
  ChildSet keepers(ChildSet lost, const Fd& fd) const;
  bool has_unsynced_attributes(const Fd& fd) const;
  /// A write fails if too many children are full, whichever reply the caller passes on.
  template <class AnswersOfFop>
  static void share_least_disk_room(AnswersOfFop& answers) {
    std::optional<std::int64_t> least;
    for (const std::size_t child : succeeded(answers))
      least = quota_keys::least_disk_room(least, (*answers[child])->xdata);
    for (const std::size_t child : least ? succeeded(answers) : ChildSet())
      (*answers[child])->xdata.set_int(quota_keys::disk_room, *least);
  }

  /// The caller of the group may see only success or a lost quorum, so the log keeps the cause.
  void log_disk_error(std::size_t child, std::string_view fop, const Error& error) const;

  Xlator& self_;
  const Log log_;
  std::vector<Child> children_;
  ChildSet up_;
  std::uint32_t generation_ = 1;
  SessionsInUse current_sessions_;
  std::vector<std::weak_ptr<const Sessions>> earlier_sessions_;
};

/// Lists each child's answer, for a message.
template <class A>
std::string describe_answers(const ChildGroup& group, const A& answers) {
  std::string text;
  for (const std::size_t child : succeeded(answers) | failed(answers)) {
    if (!text.empty()) text += ", ";
    text += group[child].xlator->name() + ": ";
    text +=
        *answers[child] ? std::string("done") : std::string(describe(answers[child]->error().code));
  }
  return text;
}

}  // namespace ashlar::cluster
