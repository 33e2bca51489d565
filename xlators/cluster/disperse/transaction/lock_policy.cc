// Acquires disperse's eager locks, and decides how long they are kept.
#include "xlators/cluster/disperse/transaction/lock_policy.h"

#include "core/runtime/reached.h"
#include "xlators/cluster/disperse/directory_state.h"

namespace ashlar::disperse {

Result<HeldLockPtr> EagerLocks::acquire(const InodePtr& inode, const FdPtr& fd, const Call& caller,
                                        bool writes, SetattrWithLock* change) {
  const Purpose purpose = writes ? Purpose::write : Purpose::change;
  return group_.retry_while_undecided(
      [&] { return acquire_once(inode, fd, caller, purpose, change); });
}

Result<HeldLockPtr> EagerLocks::acquire_for_reading(const InodePtr& inode, const FdPtr& fd,
                                                    const Call& caller) {
  return group_.retry_while_undecided(
      [&] { return acquire_once(inode, fd, caller, Purpose::read, nullptr); });
}

/// A change after a read costs one more round trip if the read's lock is shared. So the lock is
/// exclusive where sharing gains nothing, or where a change is likely to follow.
Result<HeldLockPtr> EagerLocks::acquire_once(const InodePtr& inode, const FdPtr& fd,
                                             const Call& caller, Purpose purpose,
                                             SetattrWithLock* change) {
  constexpr Nanos time_between_changes = std::chrono::seconds(2);
  Shield shield;
  const bool writes = purpose == Purpose::write;
  InodeState& state = good_bricks_.state(*inode);
  if (purpose != Purpose::read) state.shares_after = group_.lane().now() + time_between_changes;
  const auto is_created = [&] { return std::ranges::count(being_created_, inode->gfid()) == 0; };
  if (!is_created()) reached("disperse: a lock waits for the creation of its object");
  creation_ended_.wait_until(is_created);
  HeldLockPtr held = await_usable(state);
  while (held && held->is_shared() && purpose != Purpose::read) {
    reached("disperse: a change waits for the shared lock of its own client");
    held->close();
    held = await_usable(state);
  }
  if (held) {
    held->remember_fd(fd);
  } else {
    held = std::make_shared<HeldLock>(group_, inode, fd, caller);
    if (purpose == Purpose::read && inode->type() == S_IFREG && state.is_contended &&
        group_.lane().now() >= state.shares_after)
      held->prefer_shared();
    reserve(state, held, writes);
    const std::uint64_t asked_at = good_bricks_.epoch();
    const Result<Void> begun = held->begin(writes, change);
    state.epoch = 0;  // the cache was filled without the lock, and is older
    if (!begun) {
      clear(state);
      return std::unexpected(begun.error());
    }
    good_bricks_.learn(state, held->members(), asked_at);
    state.outdated = outdated_in(group_, *held);
    state.outdated |= behind_in(*held, held->members() - state.outdated);
    state.has_dirty_attributes = false;
    for (const std::size_t child : held->members())
      state.has_dirty_attributes |= held->xattrs_of(child).dirty.metadata != 0;
    keep(state, held);
  }
  // A new lock is used once even if it is already contended. Otherwise no client would progress.
  add_user(*held);
  if (writes)
    if (Result<Void> ready = held->prepare_writes(); !ready) {
      release(held);
      return std::unexpected(ready.error());
    }
  return held;
}

HeldLockPtr EagerLocks::request_with_create(Create& op, ChildSet targets, const Call& caller) {
  const std::optional<Gfid> gfid = op.xdata.get_gfid(ashlar::keys::gfid_req);
  if (!expects_write(op) || !gfid || targets != group_.all() || group_.atomic_writers() != targets)
    return {};
  const InodePtr inode = group_.inodes().intern(*gfid, S_IFREG);
  if (idle_timeout(*inode) == Nanos(0)) return {};
  good_bricks_.state(*inode).is_wanted = false;
  auto held = std::make_shared<HeldLock>(group_, inode, FdPtr(), caller);
  held->request_with_create(op);
  return held;
}

void EagerLocks::keep_created(const HeldLockPtr& held) {
  InodeState& state = good_bricks_.state(*held->inode());
  // Another fop or client has found the new name and requested the lock.
  if (state.held || state.is_wanted) return release_in_background(held);
  keep_from_create(state, held);
}

HeldLockPtr EagerLocks::request_with_mkdir(Mkdir& op, ChildSet targets, const Call& caller) {
  const std::optional<Gfid> gfid = op.xdata.get_gfid(ashlar::keys::gfid_req);
  // A directory that distribute creates again may have left remains on some bricks.
  if (!gfid || caller.is_internal() || op.xdata.contains(ashlar::keys::internal_fop)) return {};
  if (!expects_entries(*gfid) || targets != group_.all() || !group_.all_support_steps()) return {};
  const InodePtr inode = group_.inodes().intern(*gfid, S_IFDIR);
  if (idle_timeout(*inode) == Nanos(0)) return {};
  good_bricks_.state(*inode).is_wanted = false;
  auto held = std::make_shared<HeldLock>(group_, inode, FdPtr(), caller);
  held->request_with_mkdir(op);
  return held;
}

void EagerLocks::keep_new_directory(const HeldLockPtr& held, ChildSet granted) {
  if (granted.empty()) return;
  held->adopt_new_directory(granted);
  InodeState& state = good_bricks_.state(*held->inode());
  if (state.held || state.is_wanted || !held->is_complete()) return release_in_background(held);
  keep(state, held);
}

void EagerLocks::record_names(HeldLock& held, const std::vector<std::string>& names) {
  record_entry_change(*held.inode());
  if (held.is_from_creation) held.known_names.add(names);
}

void EagerLocks::release(const HeldLockPtr& held) {
  remove_user(*held, idle_timeout(*held->inode()) == Nanos(0));
}

Nanos EagerLocks::idle_timeout(const Inode& inode) const {
  const Options& options = group_.options();
  const bool is_file = inode.type() == S_IFREG;
  if (!(is_file ? options.eager_lock : options.other_eager_lock)) return Nanos(0);
  return std::chrono::seconds(is_file ? options.eager_lock_timeout.count
                                      : options.other_eager_lock_timeout.count);
}

Nanos EagerLocks::expiry(const HeldLock& held) const {
  return held.last_use + idle_timeout(*held.inode());
}

/// A reader examines the fragments that it does not read only when it locks the file.
bool EagerLocks::may_reuse(const HeldLock& held) const {
  constexpr Nanos reader_age_max = std::chrono::seconds(5);
  return !held.is_for_reading() || group_.lane().now() < held.granted_at() + reader_age_max;
}

/// Heal locks an object anew for each piece that it repairs, and must not wait for a turn each
/// time. A reader gives up an exclusive lock at once, so that other readers can share the next one.
bool EagerLocks::may_have_turn(const HeldLock& held) const {
  if (held.members() != held.locked() || !held.unreadable().empty()) return false;
  return held.is_shared() || !held.is_for_reading();
}

void EagerLocks::on_released(HeldLock& held) {
  if (held.has_lost_members()) good_bricks_.forget(*held.inode());
  // No change has followed the reads under this lock, so the next reads can share theirs.
  if (held.is_for_reading() && !held.is_shared())
    good_bricks_.state(*held.inode()).shares_after = Nanos(0);
}

HeldLockPtr EagerLocks::current(Inode& inode) const {
  const auto* state = inode.slots().get<InodeState>(group_.index());
  return state && state->held && is_open(*state->held) ? state->held : HeldLockPtr();
}

HeldLockPtr EagerLocks::present(Inode& inode) const {
  const auto* state = inode.slots().get<InodeState>(group_.index());
  return state && state->held && state->held->is_ready ? state->held : HeldLockPtr();
}

void EagerLocks::on_contention(const Gfid& gfid) {
  const InodePtr inode = group_.inodes().find(gfid);
  if (!inode) return;
  InodeState& state = good_bricks_.state(*inode);
  state.is_wanted = state.is_contended = true;
  hand_over(state);
}

/// With a brick missing, a power loss of fewer servers would roll the closed file back.
void EagerLocks::file_flushed(HeldLock& held) {
  if (held.needs_sync() && held.is_complete() && !good_bricks_.state(*held.inode()).is_contended &&
      defer_sync(held)) {
    reached("disperse: closed files are synced together");
    return;
  }
  held.file_flushed(group_.lane().now());
}

void EagerLocks::close(Inode& inode) {
  const auto* state = inode.slots().get<InodeState>(group_.index());
  if (state && state->held) state->held->close();
}

void EagerLocks::close_and_wait(Inode& inode) {
  InodeState& state = good_bricks_.state(inode);
  const HeldLockPtr there = state.held;
  close(inode);
  if (there) state.changed.wait_until([&] { return state.held != there; });
}

}  // namespace ashlar::disperse
