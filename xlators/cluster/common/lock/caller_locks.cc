// Takes the inode locks, entry locks and leases of higher translators on all children.
#include "xlators/cluster/common/lock/caller_locks.h"

#include "core/fops/lease.h"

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
      if (*answers[child] || !is_lock_refusal(answers[child]->error().code)) continue;
      unlock_on(succeeded(answers));
      return std::move(*answers[child]);
    }
    group.examine(up, answers, group.all() - up);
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

Result<Lease::Reply> pass_lock(ChildGroup& group, Call& call, Lease& op,
                               const IsEnough& is_enough) {
  const ChildSet up = group.up();
  const std::pair key(op.loc.gfid(), op.lease.lease_id);
  if (op.lease.cmd == lease_cmd::unlock) group.leases.erase(key);
  if (up.empty() || !is_enough(up)) return group.raise(Errno::notconn);
  const SessionsInUse sessions = group.use_sessions(call);
  Answers<Lease> answers = group.wind_all(up, call, op);
  const ChildSet done = succeeded(answers);
  const bool takes = op.lease.cmd == lease_cmd::set;
  const bool is_refused = takes && !failed_with(answers, Errno::perm).empty();
  if (!done.empty() && is_enough(done) && !is_refused) {
    if (takes) group.leases[key] = sessions;
    return std::move(**answers[done.front()]);
  }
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
