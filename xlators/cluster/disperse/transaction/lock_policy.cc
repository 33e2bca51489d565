// Tenures that fops share, and when they end.
#include "xlators/cluster/disperse/transaction/lock_policy.h"

#include <fcntl.h>

namespace ashlar::disperse {

Result<HeldLockPtr> EagerLocks::acquire(const InodePtr& inode, const FdPtr& fd, const Call& caller,
                                        bool writes) {
  return group_.retry_while_undecided([&] { return acquire_once(inode, fd, caller, writes); });
}

Result<HeldLockPtr> EagerLocks::acquire_once(const InodePtr& inode, const FdPtr& fd,
                                             const Call& caller, bool writes) {
  Shield shield;
  InodeState& state = this->state(*inode);
  for (;;) {
    HeldLockPtr there = state.held;
    if (there && is_joinable(*there)) {
      ++there->users;
      there->remember_fd(fd);
      if (!writes) return there;
      if (Result<Void> ready = there->prepare_writes(); !ready) {
        release(there);
        return std::unexpected(ready.error());
      }
      return there;
    }
    if (there) {
      there->is_awaited = true;
      if (there->is_ready) there->close();
      state.changed.wait();  // begins or ends
      continue;
    }
    auto held = std::make_shared<HeldLock>(group_, inode, fd, caller);
    state.held = held;  // others wait for its beginning
    if (writes) writes_new_files_ = true;
    const std::uint64_t asked_at = epoch();
    Result<Void> begun = held->begin(writes);
    state.epoch = 0;  // what was seen without the lock is older
    if (auto error = held->take_sync_error()) state.sync_error = std::move(error);
    if (!begun) {
      state.held = {};
      state.changed.notify_all();
      return std::unexpected(begun.error());
    }
    learn(state, held->members(), asked_at);
    held->is_ready = true;
    ++held->users;
    all_.push_back(held);
    nursery_.spawn([this, held, &state] { keep(held, state); });
    state.changed.notify_all();
    // Although it may be wanted elsewhere already: it is used once, or nobody would get on.
    if (writes)
      if (Result<Void> ready = held->prepare_writes(); !ready) {
        release(held);
        return std::unexpected(ready.error());
      }
    return held;
  }
}

HeldLockPtr EagerLocks::request_with_create(Create& op, ChildSet targets, const Call& caller) {
  const bool is_written = (op.flags & O_ACCMODE) != O_RDONLY && writes_new_files_;
  const std::optional<Gfid> gfid = op.xdata.get_gfid(ashlar::keys::gfid_req);
  if (!is_written || !gfid || targets != group_.all() || group_.atomic_writers() != targets)
    return {};
  const InodePtr inode = group_.inodes().intern(*gfid, S_IFREG);
  if (idle_timeout(*inode) == Nanos(0)) return {};
  state(*inode).is_wanted = false;
  auto held = std::make_shared<HeldLock>(group_, inode, FdPtr(), caller);
  held->request_with_create(op);
  return held;
}

void EagerLocks::keep_created(const HeldLockPtr& held) {
  InodeState& state = this->state(*held->inode());
  // Another fop has found the new name and asked for a lock of its own, or another client has.
  if (state.held || state.is_wanted) return end_behind(held);
  held->is_ready = true;
  state.held = held;
  all_.push_back(held);
  nursery_.spawn([this, held, &state] {
    keep(held, state);
    writes_new_files_ = held->has_changes();
  });
}

void EagerLocks::end_behind(const HeldLockPtr& held) {
  ++ending_;
  nursery_.spawn([this, held] {
    held->end();
    --ending_;
    ended_.notify_all();
  });
}

void EagerLocks::release(const HeldLockPtr& held) {
  --held->users;
  held->last_use = group_.lane().now();
  if (idle_timeout(*held->inode()) == Nanos(0)) held->is_closing = true;
  held->changed.notify_all();
}

Nanos EagerLocks::idle_timeout(const Inode& inode) const {
  const Options& options = group_.options();
  const bool is_file = inode.type() == S_IFREG;
  if (!(is_file ? options.eager_lock : options.other_eager_lock)) return Nanos(0);
  return std::chrono::seconds(is_file ? options.eager_lock_timeout.count
                                      : options.other_eager_lock_timeout.count);
}

/// The fiber of a tenure: waits until it is due, and ends it.
void EagerLocks::keep(const HeldLockPtr& held, InodeState& state) {
  while (!held->is_closing) {
    const bool is_idle = held->users == 0;
    const Nanos end = held->last_use + idle_timeout(*held->inode());
    if (is_idle && group_.lane().now() >= end) break;
    if (held->changed.wait(is_idle ? end : never) == Wake::canceled) break;
  }
  held->is_closing = true;
  Shield shield;
  held->changed.wait_until([&] { return held->users == 0; });
  held->end();
  if (auto error = held->take_sync_error()) state.sync_error = std::move(error);
  if (held->has_lost_members()) forget(*held->inode());
  std::erase(all_, held);
  state.held = {};
  state.changed.notify_all();
  ended_.notify_all();
}

HeldLockPtr EagerLocks::current(Inode& inode) const {
  const auto* state = inode.slots().get<InodeState>(group_.index());
  return state && state->held && is_joinable(*state->held) ? state->held : HeldLockPtr();
}

HeldLockPtr EagerLocks::present(Inode& inode) const {
  const auto* state = inode.slots().get<InodeState>(group_.index());
  return state && state->held && state->held->is_ready ? state->held : HeldLockPtr();
}

void EagerLocks::learn(InodeState& state, ChildSet up_to_date, std::uint64_t epoch,
                       Nanos learned) const {
  if (epoch != this->epoch()) return;
  state.up_to_date = up_to_date;
  state.epoch = epoch;
  state.learned = learned;
}

bool EagerLocks::is_known(const InodeState& state) const {
  return state.epoch == epoch() && group_.lane().now() - state.learned < std::chrono::seconds(1);
}

void EagerLocks::forget(Inode& inode) {
  ++invalidations_;
  state(inode).epoch = 0;
}

void EagerLocks::on_contention(const Gfid& gfid) {
  const InodePtr inode = group_.inodes().find(gfid);
  if (!inode) return;
  if (const HeldLockPtr held = present(*inode)) held->is_awaited = true;
  state(*inode).is_wanted = true;
  close(*inode);
}

void EagerLocks::close(Inode& inode) {
  const auto* state = inode.slots().get<InodeState>(group_.index());
  if (state && state->held) state->held->close();
}

void EagerLocks::close_and_wait(Inode& inode) {
  InodeState& state = this->state(inode);
  const HeldLockPtr there = state.held;
  close(inode);
  if (there) state.changed.wait_until([&] { return state.held != there; });
}

void EagerLocks::close_all() {
  for (const HeldLockPtr& held : all_) held->close();
}

void EagerLocks::await_released() {
  Shield shield;
  ended_.wait_until([&] { return all_.empty() && ending_ == 0; });
}

}  // namespace ashlar::disperse
