// Tenures that changes share, and when they end.
#include "xlators/cluster/replicate/transaction/lock_policy.h"

#include <fcntl.h>

#include <algorithm>

#include "xlators/cluster/replicate/keys.h"

namespace ashlar::replicate {

// --- Joining ------------------------------------------------------------------------------------

bool EagerLocks::may_lock_eagerly(const LockState& lock_state, ChangeType type) const {
  if (!group_.options().eager_lock) return false;
  const Nanos now = group_.lane().now();
  if (delay() == Nanos(0) || now < lock_state.eager_after) return type == ChangeType::data;
  if (type != ChangeType::entry) return true;
  return lock_state.last_acquired != Nanos(0) && now - lock_state.last_acquired < delay();
}

bool EagerLocks::is_joinable(const HeldLock& held) const {
  if (held.is_closing || held.generation() != group_.generation()) return false;
  // Bricks need not tell that somebody waits for these; the next lock comes after his.
  return held.type() == ChangeType::data || group_.lane().now() - held.began_at() < delay();
}

Result<EagerLocks::LockRef> EagerLocks::acquire(const Lockee& lockee, const Call& caller) {
  const ChangeType type = lockee.extent.type;
  auto& state = lockee.inode->slots().get_or_make<InodeState>(group_.index());
  LockState& lock_state = state.lock_state(type);
  LockRef ref{.held = {},
              .lock_state = &lock_state,
              .place = lock_state.order.enter(lockee.extent),
              .uses_changelog = lockee.uses_changelog,
              .index_names = lockee.index_names};
  Result<HeldLockPtr> held = HeldLockPtr();
  while (held && !*held) {
    const HeldLockPtr shared = lock_state.eager;
    if (shared && shared->is_ready && is_joinable(*shared)) {
      held = shared;
    } else if (shared) {
      if (shared->is_ready) shared->close();
      lock_state.changed.wait();  // begins or ends
    } else if (may_lock_eagerly(lock_state, type)) {
      held = begin_eager(lock_state, lockee, caller);
    } else {
      held = begin_single(lock_state, lockee, caller);
    }
  }
  lock_state.last_acquired = group_.lane().now();
  if (!held) {
    lock_state.order.leave(ref.place);
    return std::unexpected(held.error());
  }
  ref.held = *held;
  ++ref.held->users;
  ref.held->remember_fd(lockee.fd);
  if (type == ChangeType::entry && ref.held->is_eager())
    ref.held->known_names.add(lockee.extent.names);
  return ref;
}

BrickLock EagerLocks::make_lock(const Lockee& lockee, const Call& caller, bool is_eager) const {
  const bool is_whole = is_eager || (lockee.extent.type == ChangeType::data &&
                                     (group_.options().full_lock || !group_.arbiters().empty()));
  BrickLock lock = BrickLock::make(
      group_, lockee.inode, is_whole ? Extent::whole(lockee.extent.type) : lockee.extent, caller);
  if (lockee.fd && !lockee.fd->is_anonymous()) lock.fd = lockee.fd;
  return lock;
}

Result<HeldLockPtr> EagerLocks::begin_single(LockState& lock_state, const Lockee& lockee,
                                             const Call& caller) {
  auto held = std::make_shared<HeldLock>(group_, replicas_, make_lock(lockee, caller, false),
                                         HeldLock::Plan{});
  ++lock_state.single_count;
  if (Result<Void> begun = held->begin(); !begun) {
    --lock_state.single_count;
    lock_state.changed.notify_all();
    return std::unexpected(begun.error());
  }
  held->is_ready = true;
  return held;
}

Result<HeldLockPtr> EagerLocks::begin_eager(LockState& lock_state, const Lockee& lockee,
                                            const Call& caller) {
  const bool is_entry = lockee.extent.type == ChangeType::entry;
  auto held = std::make_shared<HeldLock>(group_, replicas_, make_lock(lockee, caller, true),
                                         HeldLock::Plan{.is_eager = true, .gives_up = is_entry});
  lock_state.eager = held;  // others wait for its beginning
  if (lockee.extent.type == ChangeType::data) writes_new_files_ = true;
  {
    Shield shield;
    lock_state.changed.wait_until([&] { return lock_state.single_count == 0; });
  }
  const Result<Void> begun = held->begin();
  if (!begun) {
    lock_state.eager = {};
    lock_state.changed.notify_all();
    if (is_entry && begun.error() == Errno::again) {
      back_off(lock_state);
      return HeldLockPtr();
    }
    return std::unexpected(begun.error());
  }
  held->is_ready = true;
  eager_.push_back(held);
  nursery_.spawn([this, held, &lock_state] { keep(held, lock_state); });
  lock_state.changed.notify_all();
  return held;
}

// --- New files ----------------------------------------------------------------------------------

HeldLockPtr EagerLocks::request_with_create(Create& op, ChildSet targets, const Call& caller) {
  const bool is_written = (op.flags & O_ACCMODE) != O_RDONLY && writes_new_files_;
  if (!is_written || !group_.options().eager_lock || delay() == Nanos(0)) return {};
  const std::optional<Gfid> gfid = op.xdata.get_gfid(keys::gfid_req);
  if (!gfid || targets != group_.all()) return {};
  for (const std::size_t child : targets)
    if (!group_[child].supports_compound) return {};
  BrickLock lock = BrickLock::make(group_, group_.inodes().intern(*gfid, S_IFREG),
                                   Extent::whole(ChangeType::data), caller);
  auto held = std::make_shared<HeldLock>(group_, replicas_, std::move(lock),
                                         HeldLock::Plan{.is_eager = true});
  held->request_with_create(op);
  return held;
}

void EagerLocks::keep_created(const HeldLockPtr& held, const FdPtr& fd) {
  if (held->members().empty()) return;
  held->remember_fd(fd);
  auto& state = held->inode()->slots().get_or_make<InodeState>(group_.index());
  LockState& lock_state = state.lock_state(ChangeType::data);
  const bool is_free = !lock_state.eager && lock_state.single_count == 0;
  if (!fd || !is_free || held->members() != group_.all()) {
    ++ending_;
    nursery_.spawn([this, held] {
      held->end();
      --ending_;
      ended_.notify_all();
    });
    return;
  }
  held->is_ready = true;
  lock_state.eager = held;
  eager_.push_back(held);
  nursery_.spawn([this, held, &lock_state] {
    keep(held, lock_state);
    writes_new_files_ = held->has_changes();
  });
}

HeldLockPtr EagerLocks::find_open(Inode& inode, ChangeType type) const {
  auto* state = inode.slots().get<InodeState>(group_.index());
  const LockState* lock_state = state ? state->find_lock_state(type) : nullptr;
  if (!lock_state || !lock_state->eager) return {};
  const HeldLockPtr& held = lock_state->eager;
  return held->is_ready && !held->is_closing && held->generation() == group_.generation()
             ? held
             : HeldLockPtr();
}

void EagerLocks::back_off(LockState& lock_state) {
  lock_state.backoff = std::clamp(lock_state.backoff * 2, backoff_min, backoff_max);
  lock_state.eager_after = group_.lane().now() + lock_state.backoff;
}

// --- Leaving ------------------------------------------------------------------------------------

void EagerLocks::release(LockRef ref, bool ends_now) {
  const HeldLockPtr held = std::move(ref.held);
  --held->users;
  held->last_use = group_.lane().now();
  if (held->is_eager()) {
    ref.lock_state->order.leave(ref.place);
    if (ends_now || delay() == Nanos(0)) held->is_closing = true;
    held->is_awaited |= ends_now;
    held->changed.notify_all();
    return;
  }
  ++ending_;
  nursery_.spawn([this, held, ref = std::move(ref)] {
    held->end();
    // Only now, for the next one's lock is another owner's.
    ref.lock_state->order.leave(ref.place);
    --ref.lock_state->single_count;
    ref.lock_state->changed.notify_all();
    --ending_;
    ended_.notify_all();
  });
}

/// Lane time from which an idle tenure is not kept.
Nanos EagerLocks::end_of(const HeldLock& held) const {
  return (held.type() == ChangeType::data ? held.last_use : held.began_at()) + delay();
}

/// The fiber of an eager tenure: waits until it is due, and ends it.
void EagerLocks::keep(const HeldLockPtr& held, LockState& lock_state) {
  while (!held->is_closing) {
    const bool is_idle = held->users == 0;
    if (is_idle && group_.lane().now() >= end_of(*held)) break;
    if (held->changed.wait(is_idle ? end_of(*held) : never) == Wake::canceled) break;
  }
  held->is_closing = true;
  Shield shield;
  held->changed.wait_until([&] { return held->users == 0; });
  held->end();
  std::erase(eager_, held);
  lock_state.eager = {};
  lock_state.changed.notify_all();
  ended_.notify_all();
}

// --- Giving back --------------------------------------------------------------------------------

void EagerLocks::on_contention(const Gfid& gfid, ChangeType type) {
  const InodePtr inode = group_.inodes().find(gfid);
  auto* state = inode ? inode->slots().get<InodeState>(group_.index()) : nullptr;
  LockState* lock_state = state ? state->find_lock_state(type) : nullptr;
  if (!lock_state || !lock_state->eager) return;
  lock_state->eager->is_awaited = true;
  lock_state->eager->close();
  if (type == ChangeType::entry) back_off(*lock_state);
}

void EagerLocks::close_all() {
  for (const HeldLockPtr& held : eager_) held->close();
}

void EagerLocks::close(Inode& inode, ChangeType type) {
  auto* state = inode.slots().get<InodeState>(group_.index());
  LockState* lock_state = state ? state->find_lock_state(type) : nullptr;
  if (lock_state && lock_state->eager && lock_state->eager->is_ready) lock_state->eager->close();
}

bool EagerLocks::is_locked(Inode& inode, ChangeType type) const {
  auto* state = inode.slots().get<InodeState>(group_.index());
  const LockState* lock_state = state ? state->find_lock_state(type) : nullptr;
  return lock_state && (lock_state->eager || lock_state->single_count > 0);
}

void EagerLocks::await_released() {
  Shield shield;
  ended_.wait_until([&] { return eager_.empty() && ending_ == 0; });
}

}  // namespace ashlar::replicate
