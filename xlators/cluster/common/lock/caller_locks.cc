// Takes the locks that applications and higher translators request on all children.
#include "xlators/cluster/common/lock/caller_locks.h"

#include "core/graph.h"
#include "core/lease.h"
#include "core/reached.h"
#include "protocol/cluster/lock_delegation.h"
#include "protocol/lock_keys.h"

namespace ashlar::cluster {
namespace {

template <class F>
constexpr bool is_entry_lock = AnyOf<F, Entrylk, Fentrylk>;

template <class F>
bool is_unlock(const F& op) {
  if constexpr (is_entry_lock<F>)
    return op.cmd == EntrylkCmd::unlock;
  else
    return op.flock.type == Flock::unlock;
}

template <class F>
F unlocking(F op) {
  if constexpr (is_entry_lock<F>) {
    op.cmd = EntrylkCmd::unlock;
  } else {
    op.cmd = LockCmd::setlk;
    op.flock.type = Flock::unlock;
  }
  if constexpr (std::same_as<F, Lk>) op.xdata.set_int(lock_keys::rollback, 1);
  return op;
}

template <class F>
F not_waiting(F op) {
  if constexpr (is_entry_lock<F>)
    op.cmd = EntrylkCmd::lock_nb;
  else
    op.cmd = LockCmd::setlk;
  return op;
}

/// Whether the lock was refused, as opposed to a failure of the child.
bool is_refusal(Errno code) {
  return code == Errno::again || code == Errno::deadlk || code == Errno::intr ||
         code == Errno::canceled || code == Errno::acces;
}

/// The error for a request that too few children have granted. A child may have missed the creation
/// of the object, so ENOENT and ESTALE count only if so many report them that the object is gone.
template <class A>
Error lock_error(const ChildGroup& group, const A& answers, const IsEnough& is_enough) {
  Error error = most_relevant_error(answers);
  const ChildSet lacking = without_object(answers);
  const bool is_absence = error == Errno::noent || error == Errno::stale;
  if (!is_absence || is_enough(lacking) || !is_enough(group.all() - lacking)) return error;
  return group.raise(Errno::notconn, "too few bricks that have the object can be reached").error();
}

/// client.strict-locks is an option of the children.
bool has_strict_locks(const ChildGroup& group) {
  const Xlator& child = *group[0].xlator;
  const OptionMap& options = child.graph().spec()[child.index()].options;
  const auto found = options.find("strict-locks");
  return found != options.end() && option_text::parse_bool(found->second) == true;
}

/// Whether the child's brick has refused to give a lock of the fd back. Does not suspend.
bool has_refused_reclaim(const ChildGroup& group, std::size_t child, const OpenFd& open) {
  if (!open.fds[child]) return false;
  Call call;
  Lk probe{.fd = open.fds[child], .cmd = LockCmd::getlk};
  probe.xdata.set_int(lock_keys::probe, 1);
  probe.xdata.set_int(keys::lock_reclaim, 1);
  const Result<Lk::Reply> reply = group[child].xlator->fop(call, probe);
  return !reply && reply.error() == Errno::badfd;
}

/// A child loses a lock if its brick refuses the reclaim, and with strict locks at every reconnect.
/// The children that never had the lock must not stand in for it, because they may have granted it
/// to another client.
void watch_lock(ChildGroup& group, Fd& fd, ChildSet holders, const IsEnough& is_enough) {
  OpenFd* open = group.open_fd(fd);
  const bool is_strict = has_strict_locks(group);
  if (!open || (!is_strict && holders == group.all())) return;
  // Without strict locks, only the latest lock counts. Locks that were granted during different
  // outages need not have a quorum of children in common.
  if (open->lock_holders && (is_strict || open->lock_holders().empty()))
    holders &= open->lock_holders();
  open->lock_holders = [&group, open, holders, sessions = group.sessions(), is_enough, is_strict] {
    ChildSet left = group.same_session(holders, sessions);
    if (!is_strict)
      for (const std::size_t child : holders - left)
        if (!has_refused_reclaim(group, child, *open)) left.add(child);
    return left == holders || is_enough(left) ? left : ChildSet();
  };
}

/// Answers a request with lock_keys::probe.
Result<Lk::Reply> probe_locks(ChildGroup& group, Call& call, const Lk& op,
                              const IsEnough& is_enough) {
  Answers<Lk> answers = group.wind_all(group.up(), call, op);
  if (group.has_lost_locks<Lk>(*op.fd, answers)) return group.raise(Errno::badfd);
  const ChildSet usable = succeeded(answers);
  if (usable.empty()) return std::unexpected(lock_error(group, answers, is_enough));
  return std::move(*answers[usable.front()]);
}

/// Takes a lock that the caller already holds. A minority may refuse it: a client that waits for
/// this lock has been granted it on the children that never had it.
Result<Lk::Reply> reclaim_lock(ChildGroup& group, Call& call, const Lk& op,
                               const IsEnough& is_enough) {
  Answers<Lk> answers = group.wind_all(group.up(), call, op);
  const ChildSet granted = succeeded(answers), refused = failed_with(answers, Errno::again);
  if (granted.size() > refused.size() && is_enough(granted)) {
    watch_lock(group, *op.fd, granted, is_enough);
    return std::move(*answers[granted.front()]);
  }
  Shield shield;
  // A lock that cannot be released went with its connection.
  (void)group.wind_all(granted, call, unlocking(op));
  if (!refused.empty()) return std::move(*answers[refused.front()]);
  return std::unexpected(lock_error(group, answers, is_enough));
}

/// Releases a POSIX lock that the children have just granted. A child that has gone down since must
/// learn of that too, because it would reclaim the lock.
void undo_grants(ChildGroup& group, Call& call, const Lk& op, ChildSet children) {
  const Shield shield;
  // A lock that cannot be released went with its connection.
  (void)group.ask_all<Lk>(children, [&](std::size_t child) {
    Lk undo = unlocking(op);
    if (const OpenFd* open = group.open_fd(*op.fd); open && open->fds[child])
      undo.fd = open->fds[child];
    return group.wind_opened(child, call, undo);
  });
}

/// Asks one child after another. Returns a refusal; other outcomes are left in `answers`.
Result<Void> lock_in_order(ChildGroup& group, Call& call, const Lk& op, ChildSet children,
                           Answers<Lk>& answers) {
  for (const std::size_t child : children) answers[child].reset();
  for (const std::size_t child : children)
    if (!answers[child].emplace(group.wind(child, call, op)) &&
        is_refusal(answers[child]->error().code))
      return std::unexpected(answers[child]->error());
  group.examine(succeeded(answers) | failed(answers), answers);
  return Void{};
}

/// The children that have refused a POSIX lock, or have not been asked because the request was
/// tentative.
ChildSet undecided(const Answers<Lk>& answers) {
  ChildSet children = failed_with(answers, Errno::busy);
  for (const std::size_t child : failed(answers))
    if (is_refusal(answers[child]->error().code)) children.add(child);
  return children;
}

/// Completes a non-blocking request that the first child has granted. A rival that has lost there
/// may still have to undo its grants on the others, so a refusal is not final at once.
Result<Void> lock_remaining(ChildGroup& group, Call& call, const Lk& op, Answers<Lk>& answers) {
  constexpr std::chrono::milliseconds pause_max(256);
  for (std::chrono::milliseconds pause(1);; pause *= 4) {
    const ChildSet asked = undecided(answers);
    Answers<Lk> again = group.wind_all(asked, call, op);
    for (const std::size_t child : asked) answers[child] = std::move(again[child]);
    const ChildSet left = undecided(answers);
    if (left.empty()) return Void{};
    if (pause > pause_max || this_fiber::sleep_for(pause) == Wake::canceled)
      return std::unexpected(answers[left.front()]->error());
  }
}

/// As lock_in_order(), but begins by asking all children without waiting. An undo releases the
/// owner's earlier locks in the range too, so all requests but the first are tentative.
Result<Void> lock_at_once(ChildGroup& group, Call& call, const Lk& op, ChildSet children,
                          Answers<Lk>& answers) {
  answers = group.wind_each<Lk>(children, call, [&](std::size_t child) {
    Lk attempt = not_waiting(op);
    if (child != children.front()) attempt.xdata.set_int(lock_keys::tentative, 1);
    return attempt;
  });
  const ChildSet left = undecided(answers);
  if (left.empty()) {
    reached("all bricks of a set answer a lock request at once");
    return Void{};
  }
  const bool waits = op.cmd == LockCmd::setlkw;
  const ChildSet too_early = succeeded(answers) - ChildSet::first_of(left.front());
  if (!waits && too_early != succeeded(answers)) return lock_remaining(group, call, op, answers);
  if (!too_early.empty()) reached("a lock that only later bricks have granted is undone");
  undo_grants(group, call, op, too_early);
  for (const std::size_t child : too_early) answers[child].reset();
  const Error error = answers[left.front()]->error();
  if (error != Errno::busy && !(waits && error == Errno::again)) return std::unexpected(error);
  return lock_in_order(group, call, op, left | too_early, answers);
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

Result<Lk::Reply> take_lock(ChildGroup& group, Call& call, const Lk& op,
                            const IsEnough& is_enough) {
  Answers<Lk> answers(group.size());
  const Result<Void> asked = op.xdata.contains(lock_keys::shortcuts)
                                 ? lock_at_once(group, call, op, group.up(), answers)
                                 : lock_in_order(group, call, op, group.up(), answers);
  const ChildSet granted = succeeded(answers);
  if (asked && !granted.empty() && is_enough(granted)) {
    watch_lock(group, *op.fd, granted, is_enough);
    return merge_grants(group, answers);
  }
  undo_grants(group, call, op, granted);
  return std::unexpected(asked ? lock_error(group, answers, is_enough) : asked.error());
}

}  // namespace

template <class F>
Result<XdataReply> pass_lock(ChildGroup& group, Call& call, F& op, const IsEnough& is_enough) {
  const ChildSet up = group.up();
  if (is_unlock(op)) {
    Answers<F> answers = group.wind_all(up, call, op);
    const ChildSet done = succeeded(answers);
    if (done.empty()) return std::unexpected(lock_error(group, answers, is_enough));
    return std::move(**answers[done.front()]);
  }
  if (up.empty() || !is_enough(up)) return group.raise(Errno::notconn);
  Answers<F> answers = group.wind_all(up, call, not_waiting(op));
  const auto unlock_on = [&](ChildSet children) {
    Shield shield;
    // A lock that cannot be released went with its connection.
    (void)group.wind_all(children, call, unlocking(op));
  };
  if (!failed_with(answers, Errno::again).empty()) {
    unlock_on(succeeded(answers));
    answers = Answers<F>(group.size());
    for (const std::size_t child : up) {
      answers[child].emplace(group.wind(child, call, op));
      if (*answers[child] || !is_refusal(answers[child]->error().code)) continue;
      unlock_on(succeeded(answers));
      return std::move(*answers[child]);
    }
    group.examine(up, answers);
  }
  const ChildSet granted = succeeded(answers);
  if (!granted.empty() && is_enough(granted)) return std::move(**answers[granted.front()]);
  unlock_on(granted);
  return std::unexpected(lock_error(group, answers, is_enough));
}

template Result<XdataReply> pass_lock(ChildGroup&, Call&, Inodelk&, const IsEnough&);
template Result<XdataReply> pass_lock(ChildGroup&, Call&, Finodelk&, const IsEnough&);
template Result<XdataReply> pass_lock(ChildGroup&, Call&, Entrylk&, const IsEnough&);
template Result<XdataReply> pass_lock(ChildGroup&, Call&, Fentrylk&, const IsEnough&);

Result<Lk::Reply> pass_lock(ChildGroup& group, Call& call, Lk& op, const IsEnough& is_enough) {
  if (!op.fd) return group.raise(Errno::badf);
  const FdPtr keep = op.fd;
  if (op.cmd != LockCmd::getlk && is_unlock(op) && !op.xdata.contains(lock_keys::probe))
    group.release_on_down_children(call, op);
  const ChildSet up = group.up();
  if (up.empty() || !is_enough(up)) return group.raise(Errno::notconn);
  if (op.xdata.contains(lock_keys::probe)) return probe_locks(group, call, op, is_enough);
  if (op.xdata.contains(keys::lock_reclaim)) return reclaim_lock(group, call, op, is_enough);
  Answers<Lk> answers(group.size());
  if (op.cmd == LockCmd::getlk) {
    for (const std::size_t child : up)
      if (answers[child].emplace(group.wind(child, call, op))) return std::move(*answers[child]);
    return std::unexpected(lock_error(group, answers, is_enough));
  }
  if (!is_unlock(op)) return take_lock(group, call, op, is_enough);
  answers = group.wind_all(up, call, op);
  const ChildSet done = succeeded(answers);
  if (done.empty() || !is_enough(done))
    return std::unexpected(lock_error(group, answers, is_enough));
  if (OpenFd* open = group.open_fd(*keep); open && open->lock_holders) {
    // A brick's reply has the type `unlock` if the fd has no lock left.
    const ChildSet holders = done & open->lock_holders();
    if (!holders.empty() && (*answers[holders.front()])->flock.type == Flock::unlock)
      open->lock_holders = nullptr;
  }
  return std::move(**answers[done.front()]);
}

Result<Lease::Reply> pass_lock(ChildGroup& group, Call& call, Lease& op,
                               const IsEnough& is_enough) {
  const ChildSet up = group.up();
  if (up.empty() || !is_enough(up)) return group.raise(Errno::notconn);
  Answers<Lease> answers = group.wind_all(up, call, op);
  const ChildSet done = succeeded(answers);
  const bool takes = op.lease.cmd == lease_cmd::set;
  const bool is_refused = takes && !failed_with(answers, Errno::perm).empty();
  if (!done.empty() && is_enough(done) && !is_refused) return std::move(**answers[done.front()]);
  if (takes) {
    Shield shield;
    Lease returning = op;
    returning.lease.cmd = lease_cmd::unlock;
    // A lease that cannot be released went with its connection.
    (void)group.wind_all(done, call, returning);
  }
  return std::unexpected(lock_error(group, answers, is_enough));
}

}  // namespace ashlar::cluster
