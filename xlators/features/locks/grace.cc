// features/locks: the grace period after a brick's start, in which only former holders get POSIX
// locks.
//
// Locks are lost when a brick process ends, and clients reclaim them when they reconnect. Until
// then no other client may get them, or two programs would hold the same lock. So a brick that
// grants POSIX locks sets an xattr on its root, and a process that starts with that xattr delays
// new lock requests for `grace`. GlusterFS's clients do not reclaim locks; they lose them.
#include <fcntl.h>

#include <mutex>

#include "protocol/keys.h"
#include "xlators/features/locks/locks.h"

namespace ashlar::locks {

using lock_keys::posix_locks_xattr;

namespace {

/// Ends the xattr if no lock was reclaimed. The revocations before it must outlast further
/// restarts.
constexpr std::string_view idle_suffix = " idle";

struct ConnectionReceipt final : Slot {
  LockReceipts::Receipt receipt = 0;
};

}  // namespace

Result<Void> Locks::begin_grace() {
  Call own = own_call();
  Getxattr get{.loc = Loc::of(inodes().root()), .name_ = std::string(posix_locks_xattr.text)};
  const Result<Getxattr::Reply> found = next(own, get);
  const std::string_view saved = found ? found->dict.get_bytes(posix_locks_xattr).value_or("") : "";
  receipts_.load(saved, static_cast<std::uint32_t>(lane().wall_time().sec));
  if (found ? saved.ends_with(idle_suffix) : found.error() == Errno::nodata) return Void{};
  if (!found)
    log_.warning("cannot read {}; new POSIX locks wait {} s while old ones are reclaimed: {}",
                 posix_locks_xattr.text, grace / std::chrono::seconds(1),
                 ashlar::describe(found.error()));
  grace_ends_ = lane().now() + grace;
  if (found) nursery_.spawn([this, state = std::string(saved)] { end_grace(state); });
  return Void{};
}

void Locks::end_grace(const std::string& saved) {
  if (this_fiber::sleep_until(grace_ends_) == Wake::canceled) return;
  const std::scoped_lock one_at_a_time(saving_receipts_);
  if (has_granted_posix_) return;
  // No client has reclaimed a lock. The next lock that is granted sets the xattr again.
  Call own = own_call();
  Setxattr set{.loc = Loc::of(inodes().root())};
  set.dict.set_bytes(posix_locks_xattr, saved + std::string(idle_suffix));
  if (auto stored = next(own, set); !stored)
    log_.warning("cannot store {}; the next start has a needless grace period: {}",
                 posix_locks_xattr.text, ashlar::describe(stored.error()));
}

Errno Locks::wait_for_reclaims(const Lk& op) {
  return op.xdata.contains(keys::lock_reclaim) ? Errno::ok : wait_for_reclaims();
}

Errno Locks::wait_for_reclaims() {
  if (lane().now() >= grace_ends_) return Errno::ok;
  return this_fiber::sleep_until(grace_ends_) == Wake::canceled ? Errno::intr : Errno::ok;
}

/// cost  1 setxattr and 1 sync for the first lock in the life of the process, and for each lock
///       that a disconnected client loses to another; otherwise none
void Locks::record_for_restart(const Call& call, const Lk& op, const PosixLock& lock, Dict& reply) {
  // A brick that stops grants locks to waiters who never learn of it.
  if (call.deadline <= lane().now() || this_fiber::stopping()) return;
  if (call.client) {
    auto& known = call.client->slots().get_or_make<ConnectionReceipt>(index());
    if (known.receipt == 0) known.receipt = receipts_.issue();
    reply.set_int(lock_keys::receipt, known.receipt);
  }
  has_granted_posix_ = true;
  receipts_.record_granted(op.fd->gfid(), lock.summary(), op.xdata.contains(keys::lock_reclaim));
  const std::scoped_lock one_at_a_time(saving_receipts_);
  if (receipts_.is_saved()) return;
  Call own = own_call();
  Setxattr set{.loc = Loc::of(inodes().root())};
  set.dict.set_bytes(posix_locks_xattr, receipts_.save());
  Fsyncdir sync{.fd = Fd::anonymous(inodes().root(), O_DIRECTORY)};
  const Result<Void> saved = [&]() -> Result<Void> {
    TRY_VOID(next(own, set));
    TRY_VOID(next(own, sync));
    return Void{};
  }();
  if (!saved)
    log_.warning(
        "cannot store {}; after a restart of the brick, two clients may hold a POSIX lock in turn "
        "without an error: {}",
        posix_locks_xattr.text, ashlar::describe(saved.error()));
}

void Locks::record_lost_locks(const InodeLocks& locks, const ClientPtr& gone) {
  const auto* known = gone->slots().get<ConnectionReceipt>(index());
  if (known == nullptr) return;
  const auto record = [&](const PosixLock& lock) {
    if (!lock.is_kept() && is_same_client(lock.holder.client, gone))
      receipts_.record_lost(locks.inode.gfid(), lock.summary(), known->receipt, lane().now());
  };
  for (const PosixLock& lock : locks.posix.granted()) record(lock);
  if (locks.posix.delegation) record(*locks.posix.delegation);
}

}  // namespace ashlar::locks
