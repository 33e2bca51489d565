// Passes the locks that applications and higher translators request to all children.
#include "protocol/cluster/lock_delegation.h"
#include "xlators/cluster/common/lock/caller_locks.h"
#include "xlators/cluster/replicate/replicate.h"

namespace ashlar::replicate {

template <class F>
Result<typename F::Reply> Replicate::pass_lock(Call& call, F& op) {
  InodePtr file;
  if constexpr (FdFop<F>)
    if (op.fd) file = op.fd->inode();
  return cluster::pass_lock(group_, call, op, [this, file](ChildSet holders) {
    return (file && group_.is_sole_holder(holders, *file)) || group_.is_enough_to_lock(holders);
  });
}

SetLocks::Rules Replicate::posix_lock_rules() {
  const auto is_enough = [this](ChildSet children, Inode& file) {
    return group_.is_sole_holder(children, file) || group_.is_enough_to_lock(children);
  };
  const auto is_quorum = [this](ChildSet children, Inode& file) {
    if (!group_.quorum().is_arbitrated()) return group_.quorum().is_met(children);
    return children == group_.all() || group_.is_sole_holder(children, file);
  };
  const auto term = [this] {
    return group_.quorum().is_arbitrated() ? std::optional(group_.voter()->term()) : std::nullopt;
  };
  return {.is_enough = is_enough,
          .is_quorum = is_quorum,
          .term = term,
          .seek_vote = [this](ChildSet child) { return group_.seek_quorum(child); },
          .has_vote = [this](ChildSet child) { return group_.quorum().is_met(child); }};
}

Result<Inodelk::Reply> Replicate::fop(Call& call, Inodelk& op) { return pass_lock(call, op); }
Result<Finodelk::Reply> Replicate::fop(Call& call, Finodelk& op) { return pass_lock(call, op); }
Result<Entrylk::Reply> Replicate::fop(Call& call, Entrylk& op) { return pass_lock(call, op); }
Result<Fentrylk::Reply> Replicate::fop(Call& call, Fentrylk& op) { return pass_lock(call, op); }
/// A new POSIX lock invalidates the cached good replicas. The holder thus reads what the previous
/// holder wrote, even if that client could not reach every brick.
/// cost  as SetLocks::serve; the next read of the file 1 round trip more
Result<Lk::Reply> Replicate::fop(Call& call, Lk& op) {
  const InodePtr inode = op.fd ? op.fd->inode() : InodePtr();
  if (!mandatory_.is_on() && op.xdata.get_int(keys::lock_mode).value_or(0) != 0)
    return raise(Errno::opnotsupp, "set locks.mandatory-locking to optimal for mandatory locks");
  if (group_.thin_arbiter() || mandatory_.is_on()) op.xdata.erase(lock_keys::shortcuts);
  // This finds out whether the file has a sole holder. The lock reports any failure itself.
  if (inode && group_.thin_arbiter()) (void)replicas_.readable(call, inode);
  Result<Lk::Reply> reply =
      mandatory_.applies_to(op) ? mandatory_.lock(call, op) : posix_locks_.serve(call, op);
  const bool is_lock = op.cmd != LockCmd::getlk && op.flock.type != Flock::unlock;
  if (!reply || !inode || !is_lock) return reply;
  Nanos& locked_at = replicas_.state(*inode).posix_locked_at;
  if (lock_delegation::keeps_cache(reply->xdata, locked_at)) return reply;
  locked_at = lane().now();
  replicas_.forget(*inode);
  return reply;
}
Result<Lease::Reply> Replicate::fop(Call& call, Lease& op) { return pass_lock(call, op); }

}  // namespace ashlar::replicate
