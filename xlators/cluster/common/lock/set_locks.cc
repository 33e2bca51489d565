// Takes, releases and tests POSIX locks on the bricks of a set, and records those that are held.
#include "xlators/cluster/common/lock/set_locks.h"

#include <algorithm>
#include <chrono>
#include <tuple>

#include "core/runtime/invariant.h"
#include "core/runtime/reached.h"
#include "protocol/lock_keys.h"

namespace ashlar::cluster {
namespace {

Lk unlock_request(FdPtr fd, Flock range) {
  range.type = Flock::unlock;
  return {.fd = std::move(fd), .cmd = LockCmd::setlk, .flock = range};
}

ChildSet refusers_in(const Answers<Lk>& answers) {
  return failed(answers).where(
      [&](std::size_t child) { return is_lock_refusal(answers[child]->error().code); });
}

/// Two rivals can each get some of the children, and the first child decides between them. The
/// loser has yet to undo its grants, so the winner asks those children again. Suspends.
void outlast_rival(ChildGroup& group, Call& call, const Lk& op, Answers<Lk>& answers) {
  const Nanos end = group.lane().now() + lock_restore::contest_time;
  for (std::chrono::milliseconds pause(1);; pause *= 4) {
    const ChildSet granted = succeeded(answers), asked = failed_with(answers, Errno::again);
    if (granted.empty() || asked.empty() || asked.front() < granted.front()) return;
    const bool is_last = group.lane().now() >= end;
    Answers<Lk> again = group.wind_all(asked, call, op);
    for (const std::size_t child : asked) answers[child] = std::move(again[child]);
    group.examine(succeeded(answers) | failed(answers), answers, {});
    if (is_last || failed_with(answers, Errno::again).empty() ||
        this_fiber::sleep_until(std::min(group.lane().now() + pause, end)) == Wake::canceled)
      return;
  }
}

/// Combines the replies of the children that have granted a POSIX lock. Another client's lock or
/// change reaches a quorum, and so would have ended one of their delegations. Without those, only
/// all bricks prove that the file has not migrated: the migrator may have changed the mode on other
/// bricks than it has locked.
Lk::Reply merge_grants(const ChildGroup& group, const Answers<Lk>& answers) {
  const ChildSet granted = succeeded(answers);
  Lk::Reply reply = **answers[granted.front()];
  bool is_in_place = granted == group.all(), is_delegated = true;
  std::int64_t since = 0;
  for (const std::size_t child : granted) {
    const Dict& xdata = (*answers[child])->xdata;
    is_in_place = is_in_place && xdata.contains(lock_keys::not_sticky);
    is_delegated = is_delegated && xdata.contains(lock_delegation::held_since);
    since = std::max(since, xdata.get_int(lock_delegation::held_since).value_or(0));
  }
  reply.xdata.erase(lock_delegation::held_since);
  if (is_delegated) reply.xdata.set_int(lock_delegation::held_since, since);
  if (!is_in_place && !is_delegated) reply.xdata.erase(lock_keys::not_sticky);
  return reply;
}

/// A request misses its quorum if one child returns and another one fails while it is under way.
template <class Send>
Result<Lk::Reply> repeat_after_reconnect(const ChildGroup& group, Send send) {
  constexpr int attempts_max = 4;
  for (int attempt = 1;; ++attempt) {
    const std::uint32_t generation = group.generation();
    Result<Lk::Reply> reply = send();
    if (reply || reply.error() != Errno::notconn || generation == group.generation() ||
        attempt == attempts_max)
      return reply;
  }
}

}  // namespace

// --- Records ------------------------------------------------------------------------------------

SetLocks::Turn::Turn(FilePtr file, const LkOwner& owner) : file_(std::move(file)), owner_(owner) {
  const Shield shield;
  file_->changed.wait_until([this] {
    return file_->recoveries == 0 && std::ranges::count(file_->busy_owners, owner_) == 0;
  });
  file_->busy_owners.push_back(owner_);
}

SetLocks::Turn::~Turn() {
  std::erase(file_->busy_owners, owner_);
  file_->changed.notify_all();
}

SetLocks::LockedFd::LockedFd(SetLocks& owner, Fd& open, FilePtr shared)
    : set(owner),
      fd(open),
      file(std::move(shared)),
      holders(owner.group_.all()),
      sessions(owner.group_.sessions()) {
  file->fds.push_back(this);
}

SetLocks::FilePtr SetLocks::file_of(const Gfid& gfid) {
  std::weak_ptr<File>& known = (*files_)[gfid];
  if (FilePtr file = known.lock()) return file;
  FilePtr file(new File, [files = std::weak_ptr(files_), gfid](const File* ended) {
    if (const auto all = files.lock()) all->erase(gfid);
    delete ended;
  });
  known = file;
  return file;
}

SetLocks::LockedFd* SetLocks::find(Fd& fd) const {
  const OpenFd* open = group_.open_fd(fd);
  return open != nullptr ? static_cast<LockedFd*>(open->locks.get()) : nullptr;
}

/// Returns the owner's locks that overlap the range.
std::vector<SetLocks::Record> SetLocks::locks_in(const Gfid& gfid, const LkOwner& owner,
                                                 const Flock& range) {
  std::vector<Record> found;
  const FilePtr file = file_of(gfid);
  for (const LockedFd* locked : file->fds)
    for (const Held& lock : locked->locks.all())
      if (!locked->is_lost && lock.owner == owner && client::HeldLocks::overlap(lock.range, range))
        found.push_back({.fd = FdPtr(&locked->fd), .lock = lock});
  return found;
}

void SetLocks::forget(const Gfid& gfid, const LkOwner& owner, Flock range) {
  range.type = Flock::unlock;
  const FilePtr file = file_of(gfid);
  invariant(std::ranges::count(file->busy_owners, owner) == 1,
            "an owner's POSIX locks change only during its turn");
  for (LockedFd* locked : file->fds) locked->locks.record(owner, 0, range);
}

void SetLocks::record_grant(const Call& call, const Lk& op, ChildSet granted,
                            const Sessions& sessions) {
  LockedFd* const locked = find(*op.fd);
  const bool is_first = locked != nullptr && locked->locks.empty();
  forget(op.fd->gfid(), call.lk_owner, op.flock);
  if (locked == nullptr) return;
  if (is_first) {
    locked->holders = granted;
    locked->sessions = sessions;
    locked->refusers = locked->leader = {};
    locked->needs_both = false;
  }
  locked->holders &= granted;
  if (const auto term = rules_.term(); term && granted.size() == 1 && locked->leader.empty()) {
    locked->leader = granted;
    locked->term = *term;
  }
  locked->has_kept_locks |= op.xdata.contains(lock_keys::keep);
  locked->locks.record(call.lk_owner, call.pid, op.flock, op.xdata.get_int(keys::lock_mode) == 1);
  if (needs_recovery(*locked)) start_recovery();
}

// --- Requests -----------------------------------------------------------------------------------

IsEnough SetLocks::is_enough_for(const Lk& op) const {
  return [this, &op](ChildSet children) {
    return !children.empty() && rules_.is_enough(children, *op.fd->inode());
  };
}

Result<Lk::Reply> SetLocks::serve(Call& call, const Lk& op) {
  if (!op.fd) return group_.raise(Errno::badf);
  if (probe_kind(op) != LockProbe::none) return probe(call, op);
  if (op.cmd == LockCmd::getlk)
    return repeat_after_reconnect(group_, [&] { return test(call, op); });
  if (op.flock.type == Flock::unlock)
    return repeat_after_reconnect(group_, [&] { return unlock(call, op); });
  if (OpenFd* open = group_.open_fd(*op.fd); open != nullptr && !open->locks)
    open->locks = std::make_unique<LockedFd>(*this, *op.fd, file_of(op.fd->gfid()));
  LockGuard::of(group_.inodes()).watch(this, [this] { return has_doubtful_locks(); });
  return lock(call, op);
}

Result<Lk::Reply> SetLocks::probe(Call& call, const Lk& op) {
  const IsEnough is_enough = is_enough_for(op);
  if (!is_enough(group_.up())) return group_.raise(Errno::notconn);
  Answers<Lk> answers = group_.wind_all(group_.up(), call, op);
  if (group_.has_lost_locks<Lk>(*op.fd, answers)) return group_.raise(Errno::badfd);
  const ChildSet usable = succeeded(answers);
  if (usable.empty()) return std::unexpected(lock_error(group_, answers, is_enough));
  return std::move(*answers[usable.front()]);
}

/// One child can show a conflict, but only a quorum can show that there is none. If the children
/// describe different locks, the one that most of them have is the one that a program holds.
Result<Lk::Reply> SetLocks::test(Call& call, const Lk& op) {
  Answers<Lk> answers = group_.wind_all(group_.up(), call, op);
  const ChildSet known = succeeded(answers);
  ChildSet conflicting;
  for (const std::size_t child : known)
    if ((*answers[child])->flock.type != Flock::unlock) conflicting.add(child);
  const auto described = [&](std::size_t child) {
    const Flock& found = (*answers[child])->flock;
    return std::tuple(found.type, found.start, found.len, found.pid);
  };
  if (!conflicting.empty()) return std::move(*answers[most_alike(conflicting, described).front()]);
  const IsEnough is_enough = is_enough_for(op);
  if (!is_enough(known)) return std::unexpected(lock_error(group_, answers, is_enough));
  return std::move(*answers[known.front()]);
}

/// Sends an unlock. A child that is down gets it too, because it would reclaim the lock otherwise.
Answers<Lk> SetLocks::release_on(ChildSet children, Call& call, const Lk& op) {
  return group_.ask_all<Lk>(children, [&](std::size_t child) {
    if (group_[child].is_up) return group_.wind(child, call, op);
    Lk own = op;
    if (const OpenFd* open = group_.open_fd(*op.fd); open != nullptr && open->fds[child])
      own.fd = open->fds[child];
    return group_.wind_opened(child, call, own);
  });
}

Result<Lk::Reply> SetLocks::unlock(Call& call, const Lk& op) {
  LockedFd* const locked = find(*op.fd);
  const bool is_lost = locked != nullptr && !confirm(*locked) && locked->is_lost;
  const Turn turn(file_of(op.fd->gfid()), call.lk_owner);
  forget(op.fd->gfid(), call.lk_owner, op.flock);
  Answers<Lk> answers = release_on(group_.all(), call, op);
  if (is_lost) return group_.raise(Errno::badfd);
  const ChildSet done = succeeded(answers);
  const IsEnough is_enough = is_enough_for(op);
  if (!is_enough(done)) return std::unexpected(lock_error(group_, answers, is_enough));
  Lk::Reply reply = std::move(**answers[done.front()]);
  // The type tells the parents whether the fd has a lock left, which this child may not know.
  if (locked != nullptr && !locked->locks.empty()) reply.flock.type = Flock::read;
  return reply;
}

std::unique_ptr<SetLocks::Turn> SetLocks::begin_flush(Call& call, const Flush& op) {
  const Gfid gfid = op.fd->gfid();
  if (!files_->contains(gfid)) return nullptr;
  // A loss must be recorded while the locks are still known. The children report it to the caller.
  if (LockedFd* locked = find(*op.fd)) confirm(*locked);
  auto turn = std::make_unique<Turn>(file_of(gfid), call.lk_owner);
  const std::vector<Record> released = locks_in(gfid, call.lk_owner, {});
  forget(gfid, call.lk_owner, {});
  ChildSet unopened;
  if (const OpenFd* open = group_.open_fd(*op.fd))
    for (const std::size_t child : group_.up())
      if (!open->fds[child]) unopened.add(child);
  // A lock that cannot be released went with its connection.
  if (!released.empty() && !unopened.empty())
    release_on(unopened, call, unlock_request(released.front().fd, {.lk_owner = call.lk_owner}));
  group_.release_on_down_children(call, op);
  return turn;
}

/// A blocking request waits in the queue of one child that has refused it. That child's grant, or
/// its failure, only begins the next attempt on all children.
Result<Lk::Reply> SetLocks::lock(Call& call, const Lk& op) {
  constexpr Nanos pause_after_failure = std::chrono::milliseconds(10);
  Lk at_once = op;
  if (op.cmd == LockCmd::setlkw) at_once.cmd = LockCmd::setlk;
  for (ChildSet reserved;;) {
    ChildSet refusers;
    Result<Lk::Reply> reply = repeat_after_reconnect(
        group_, [&] { return try_lock(call, at_once, std::exchange(reserved, {}), refusers); });
    if (reply || op.cmd != LockCmd::setlkw || reply.error() != Errno::again) return reply;
    // As on a single brick, the owner gives up the range, so that two upgrades do not deadlock.
    if (!locks_in(op.fd->gfid(), call.lk_owner, op.flock).empty())
      TRY_VOID(serve(call, unlock_request(op.fd, op.flock)));
    reply = group_.wind(refusers.front(), call, op);
    if (reply) {
      reserved.add(refusers.front());
      continue;
    }
    if (!is_child_failure(reply.error().code) || group_.lane().now() >= call.deadline) return reply;
    reached("a waiting lock request outlives its brick");
    if (this_fiber::sleep_for(pause_after_failure) == Wake::canceled)
      return group_.raise(Errno::canceled);
  }
}

/// Asks all children without waiting. No child may refuse a new lock, because its holder may be a
/// client that does not restore locks. A minority may refuse a lock that the caller holds already.
/// reserved  the children that have granted the request before
/// refusers  receives the children that have refused it
Result<Lk::Reply> SetLocks::try_lock(Call& call, const Lk& op, ChildSet reserved,
                                     ChildSet& refusers) {
  const IsEnough is_enough = is_enough_for(op);
  const bool is_available = is_enough(group_.up());
  const bool is_usable = is_available && !group_.has_lost_locks(*op.fd);
  const Turn turn(file_of(op.fd->gfid()), call.lk_owner);
  if (!is_usable) {
    undo(call, op, reserved);
    return group_.raise(is_available ? Errno::badfd : Errno::notconn);
  }
  const bool is_reclaim = op.xdata.contains(keys::lock_reclaim);
  const Sessions sessions = group_.sessions();
  Answers<Lk> answers = group_.wind_all(group_.up(), call, op);
  if (refusers_in(answers).empty()) reached("all bricks of a set answer a lock request at once");
  if (!is_reclaim) outlast_rival(group_, call, op, answers);
  refusers = refusers_in(answers);
  const ChildSet granted = group_.same_session(succeeded(answers), sessions);
  if ((is_reclaim ? granted.size() > refusers.size() : refusers.empty()) && is_enough(granted)) {
    record_grant(call, op, granted, sessions);
    return merge_grants(group_, answers);
  }
  undo(call, op, succeeded(answers) | reserved);
  if (!refusers.empty()) return std::move(*answers[refusers.front()]);
  return std::unexpected(lock_error(group_, answers, is_enough));
}

/// Gives the owner the locks that it had before the children granted `op`. Suspends.
void SetLocks::undo(Call& call, const Lk& op, ChildSet children) {
  if (children.empty()) return;
  reached("a lock that only some bricks have granted is undone");
  const Shield shield;
  client::HeldLocks added;
  added.record(call.lk_owner, call.pid, op.flock);
  for (const Record& earlier : locks_in(op.fd->gfid(), call.lk_owner, op.flock)) {
    const Lk release = unlock_request(earlier.fd, earlier.lock.range);
    added.record(call.lk_owner, call.pid, release.flock);
    LockedFd& locked = *find(*earlier.fd);
    const ChildSet left = failed(group_.ask_all<Lk>(
        children, [&](std::size_t child) { return resend(child, locked, earlier.lock, {}); }));
    if (left.empty()) continue;
    locked.holders -= left;
    release_on(left, call, release);
    start_recovery();
  }
  for (const Held& part : added.all()) {
    Lk rollback = unlock_request(op.fd, part.range);
    rollback.xdata.set_int(lock_keys::rollback, 1);
    // A lock that cannot be released went with its connection.
    release_on(children, call, rollback);
  }
}

/// Requests a recorded lock from one child, on behalf of its owner. Suspends.
Result<Lk::Reply> SetLocks::resend(std::size_t child, LockedFd& locked, const Held& lock,
                                   Dict xdata) {
  if (locked.has_kept_locks) xdata.set_int(lock_keys::keep, 1);
  if (lock.is_mandatory) xdata.set_uint(keys::lock_mode, 1);
  Call owner{.pid = lock.pid, .lk_owner = lock.owner};
  return group_.wind(child, owner,
                     Lk{.fd = FdPtr(&locked.fd),
                        .cmd = LockCmd::setlk,
                        .flock = lock.range,
                        .xdata = std::move(xdata)});
}

}  // namespace ashlar::cluster
