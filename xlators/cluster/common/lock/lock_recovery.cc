// Brings the POSIX locks of a set to the bricks that lack them, and decides when they are lost.
#include <algorithm>
#include <chrono>
#include <mutex>
#include <span>

#include "core/graph.h"
#include "core/runtime/invariant.h"
#include "core/runtime/reached.h"
#include "protocol/lock_keys.h"
#include "xlators/cluster/common/lock/set_locks.h"

namespace ashlar::cluster {
namespace {

/// client.strict-locks is an option of the children.
bool has_strict_locks(const ChildGroup& group) {
  const Xlator& child = *group[0].xlator;
  const OptionMap& options = child.graph().spec()[child.index()].options;
  const auto found = options.find("strict-locks");
  return found != options.end() && option_text::parse_bool(found->second) == true;
}

}  // namespace

// --- Whether the locks hold ---------------------------------------------------------------------

/// The children that have all locks of the fd on their present connections.
ChildSet SetLocks::live_holders(const LockedFd& locked) const {
  return group_.same_session(locked.holders, locked.sessions);
}

/// The children whose history would show another holder. A brick that never had the locks forgets
/// such a holder when it restarts, so it must have been connected since they were last confirmed.
ChildSet SetLocks::witnesses(const LockedFd& locked) const {
  return group_.same_session(group_.up(), locked.confirmed_on) - locked.refusers;
}

std::vector<ChildSet> SetLocks::holders() const {
  std::vector<ChildSet> sets;
  for (const auto& [gfid, weak] : *files_)
    for (const FilePtr file = weak.lock(); const LockedFd* locked : file->fds)
      if (!locked->is_lost && !locked->locks.empty()) sets.push_back(live_holders(*locked));
  return sets;
}

/// Whether these children can still prove that no other client has had the locks.
bool SetLocks::may_exclude_others(const LockedFd& locked, ChildSet children) const {
  if (children.empty()) return false;
  return rules_.is_quorum(children, *locked.fd.inode()) ||
         (children == locked.leader && !locked.needs_both && rules_.term() == locked.term);
}

/// Whether no other client can have had the locks if these children have kept them. A leader needs
/// its vote for that, because without it this process does not learn of a new term.
bool SetLocks::excludes_others(const LockedFd& locked, ChildSet children) const {
  return may_exclude_others(locked, children) &&
         (rules_.is_quorum(children, *locked.fd.inode()) || rules_.has_vote(children));
}

bool SetLocks::is_certain(const LockedFd& locked) const {
  return !locked.is_lost && (locked.locks.empty() || excludes_others(locked, live_holders(locked)));
}

bool SetLocks::has_doubtful_locks() const {
  for (const auto& [gfid, weak] : *files_)
    for (const FilePtr file = weak.lock(); const LockedFd* locked : file->fds)
      if (!locked->is_lost && !is_certain(*locked)) return true;
  return false;
}

/// If too few children are reachable, and all of them have the locks, the set's quorum rule decides
/// on the request. That does not apply with a thin arbiter, which could give one child its vote.
bool SetLocks::confirm(LockedFd& locked) {
  if (!locked.is_lost && !is_certain(locked)) recover(locked);
  return is_certain(locked) || (!locked.is_lost && !rules_.term() &&
                                live_holders(locked).contains(group_.up() - locked.lacking));
}

void SetLocks::check_for_loss(LockedFd& locked) {
  if (locked.is_lost || locked.locks.empty() || locked.refusers.empty()) return;
  const ChildSet others = group_.all() - locked.refusers;
  const ChildSet usable = (others & locked.holders) | witnesses(locked);
  if (others.size() >= locked.refusers.size() && may_exclude_others(locked, usable)) return;
  locked.is_lost = true;
  locked.lost_by = LockGuard::of(group_.inodes()).record_loss(locked.locks);
  group_.log().warning(
      "too few bricks have kept a lock on <gfid:{}>; its file descriptor now fails with EBADFD, "
      "and so do the writes through this client's other descriptors; reopen the files",
      locked.fd.gfid().text());
}

/// Asks the holders, because a brick can drop a lock before its client notices: with a connection,
/// for clear-locks, or to fence the owner. The lock must exclude a stranger, and not its owner.
/// cost  2 round trips. Suspends.
bool SetLocks::has_quorum_kept(LockedFd& locked) {
  if (locked.locks.empty()) return true;
  const Held& lock = locked.locks.all().front();
  const Sessions sessions = group_.sessions();
  ChildSet kept = live_holders(locked);
  for (const bool is_owner : {true, false}) {
    Call call{.pid = lock.pid,
              .lk_owner = is_owner ? lock.owner : LkOwner::from_number(group_.lane().random())};
    Lk test{.fd = FdPtr(&locked.fd), .cmd = LockCmd::getlk, .flock = lock.range};
    test.flock.lk_owner = call.lk_owner;
    if (!is_owner) test.flock.type = Flock::write;
    test.xdata.set_int(keys::lock_reclaim, 1);  // which does not wait for the grace period
    const Answers<Lk> answers = group_.wind_all(kept, call, test);
    kept = succeeded(answers);
    for (const std::size_t child : succeeded(answers))
      if (((*answers[child])->flock.type == Flock::unlock) != is_owner) kept.remove(child);
  }
  if (!excludes_others(locked, kept & live_holders(locked))) return false;
  locked.confirmed_on = sessions;
  return true;
}

// --- Scheduling ---------------------------------------------------------------------------------

void SetLocks::child_changed() {
  children_changed_.notify_all();
  if (!files_->empty()) start_recovery();
}

bool SetLocks::needs_recovery(const LockedFd& locked) const {
  const ChildSet live = live_holders(locked);
  if (locked.is_lost || live == group_.all()) return false;
  if (locked.locks.empty()) return live != group_.up();
  if (rules_.term()) return true;
  return has_strict_locks(group_) ? (live | locked.refusers) != group_.all() : live != group_.up();
}

void SetLocks::start_recovery() {
  if (!nursery_.is_closing() && !std::exchange(is_recovering_, true))
    nursery_.spawn([this] { recover_while_needed(); });
}

void SetLocks::recover_while_needed() {
  constexpr std::size_t batch_max = 32;
  constexpr Nanos pause_min = std::chrono::milliseconds(50);
  // This is well within the time for which the self-heal daemon waits before it clears a vote.
  constexpr Nanos vote_interval = std::chrono::milliseconds(500);
  const Nanos pause_max = rules_.term() ? vote_interval : missing_file::retry_pause_min;
  for (Nanos pause = pause_min; !this_fiber::stopping();) {
    const std::uint32_t generation = group_.generation();
    std::vector<FdPtr> due;
    for (const auto& [gfid, weak] : *files_)
      for (const FilePtr file = weak.lock(); const LockedFd* locked : file->fds)
        if (needs_recovery(*locked)) due.emplace_back(&locked->fd);
    if (due.empty()) break;
    while (!due.empty() && !this_fiber::stopping()) {
      const std::size_t count = std::min(due.size(), batch_max);
      parallel(std::span(due).last(count), [this](const FdPtr& fd) {
        recover(*find(*fd));
        return Void{};
      });
      due.resize(due.size() - count);
    }
    const Wake wake = children_changed_.wait_until(
        [&] { return generation != group_.generation(); }, group_.lane().now() + pause);
    pause = wake == Wake::signaled ? pause_min : std::min(2 * pause, pause_max);
  }
  is_recovering_ = false;
}

// --- Recovering one fd --------------------------------------------------------------------------

/// Waits for the file's lock requests that are under way, and holds new ones back. Suspends.
void SetLocks::recover(LockedFd& locked) {
  const Shield shield;
  File& file = *locked.file;
  ++file.recoveries;
  const std::lock_guard one_at_a_time(file.recovering);
  file.changed.wait_until([&] { return file.busy_owners.empty(); });
  // The caller judges the result, so it must describe the present connections.
  for (std::uint32_t seen = 0; seen != group_.generation() && needs_recovery(locked);) {
    seen = group_.generation();
    const ChildSet connected = live_holders(locked);
    const ChildSet with_bad_fd = review_reclaims(locked);
    const bool is_strict = has_strict_locks(group_) && !locked.locks.empty();
    if (is_strict) locked.refusers = group_.all() - connected;
    keep_vote(locked, connected);
    check_for_loss(locked);
    // A holder may fail before heal has created the file on these children.
    if (is_certain(locked) && !witnesses(locked).contains(locked.lacking - locked.refusers))
      has_quorum_kept(locked);
    for (const std::size_t child : group_.up() - live_holders(locked) - locked.lacking) {
      if (is_strict || locked.is_lost || seen != group_.generation()) break;
      const Result<Void> done = restore(locked, child, with_bad_fd.contains(child));
      const Errno code = done ? Errno::ok : done.error().code;
      if (std::exchange(locked.last_failure, code) != code && !done)
        group_.log().warning("a lock on <gfid:{}> cannot be restored on {} yet: {}",
                             locked.fd.gfid().text(), group_[child].xlator->name(),
                             describe(done.error()));
      check_for_loss(locked);
    }
    if (live_holders(locked) == group_.all()) {
      locked.leader = {};
      locked.needs_both = false;
    }
  }
  --file.recoveries;
  file.changed.notify_all();
}

/// A child that reconnects reclaims the locks that it had, before it reports that it is up. Records
/// the outcome, and returns the children whose fd is unusable because of a refusal.
/// cost  1 round trip for each child on which the file is not open. Suspends.
ChildSet SetLocks::review_reclaims(LockedFd& locked) {
  ChildSet with_bad_fd, lacking;
  for (const std::size_t child : group_.up() - live_holders(locked)) {
    const std::uint32_t session = group_[child].session;
    Call call;
    const Result<Lk::Reply> reply = group_.wind(child, call, lock_probe(FdPtr(&locked.fd)));
    if (reply) {
      locked.sessions[child] = session;
    } else if (reply.error() == Errno::badfd && !reply.error().xdata.contains(missing_file::key)) {
      with_bad_fd.add(child);
      locked.holders.remove(child);
      locked.refusers.add(child);
    } else if (!locked.locks.empty()) {
      lacking.add(child);
    }
  }
  locked.lacking = lacking;
  return with_bad_fd;
}

/// With a thin arbiter, either child can become a quorum by itself. A holder that has lost one
/// child therefore has it recorded as stale, and does so again whenever the daemon has cleared the
/// record. `connected` are the holders that have not lost their connections. Suspends.
void SetLocks::keep_vote(LockedFd& locked, ChildSet connected) {
  const ChildSet live = live_holders(locked);
  if (!rules_.term() || locked.locks.empty() || locked.needs_both ||
      rules_.is_quorum(live, *locked.fd.inode()))
    return;
  if (locked.leader.empty() && connected.size() == 1 && rules_.seek_vote(connected)) {
    locked.leader = connected;
    locked.term = rules_.term().value_or(0);
  } else if (locked.leader.empty() || rules_.term() != locked.term) {
    reached("replicate: a lock is in doubt until both bricks have confirmed it");
    locked.needs_both = true;
  } else if (locked.leader == live && !rules_.seek_vote(live) && group_.up() == group_.all()) {
    reached("replicate: both bricks are back, and the only holder of a lock has lost its vote");
    locked.needs_both = true;
  }
}

/// Makes the child a holder. A quorum that has the locks both before and after that overrules the
/// brick's history. Without a quorum, that history decides if the child is a witness, or if all
/// bricks are up to object. Suspends.
Result<Void> SetLocks::restore(LockedFd& locked, std::size_t child, bool has_bad_fd) {
  using lock_restore::Proof;
  invariant(locked.file->busy_owners.empty(), "no lock changes while a brick gets its copy");
  const auto unconfirmed = [this] {
    return group_.raise(Errno::nolck, "no quorum of the other bricks has confirmed it");
  };
  const std::uint32_t session = group_[child].session;
  const Proof proof = is_certain(locked) ? Proof::quorum : Proof::history;
  const bool is_undisputed =
      witnesses(locked).contains(child) || (group_.up() == group_.all() && locked.refusers.empty());
  if (proof == Proof::quorum ? !has_quorum_kept(locked) : !is_undisputed) return unconfirmed();
  locked.holders.remove(child);
  locked.refusers.remove(child);
  if (has_bad_fd) {
    reached("a set replaces a descriptor whose reclaim one brick has refused");
    TRY(group_.open_fd(locked.fd)->fds[child], group_.open_on(child, locked.fd));
  }
  Dict xdata;
  xdata.set_int(keys::lock_reclaim, 1);
  xdata.set_int(lock_restore::key, std::to_underlying(proof));
  for (const Held& lock : locked.locks.all()) {
    const Result<Lk::Reply> taken = resend(child, locked, lock, xdata);
    if (!taken && taken.error() == Errno::again && proof == Proof::history)
      locked.refusers.add(child);
    if (!taken) return std::unexpected(taken.error());
    reached("a set restores a lock on a brick that lacks it");
  }
  if (proof == Proof::quorum && !has_quorum_kept(locked)) return unconfirmed();
  invariant(is_undisputed || is_certain(locked),
            "a brick gains a lock only from a quorum of holders, or by a complete history");
  locked.holders.add(child);
  locked.sessions[child] = session;
  return Void{};
}

}  // namespace ashlar::cluster
