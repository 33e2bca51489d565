// Tenures that fops share, and when they end.
#include "xlators/cluster/disperse/transaction/lock_policy.h"

#include <fcntl.h>

namespace ashlar::disperse {

Result<TenurePtr> Tenures::join(const InodePtr& inode, const FdPtr& fd, const Call& caller,
                                bool writes) {
  return group_.retry_while_undecided([&] { return join_once(inode, fd, caller, writes); });
}

Result<TenurePtr> Tenures::join_once(const InodePtr& inode, const FdPtr& fd, const Call& caller,
                                     bool writes) {
  Shield shield;
  InodeState& state = this->state(*inode);
  for (;;) {
    TenurePtr there = state.tenure;
    if (there && is_joinable(*there)) {
      ++there->users;
      there->remember_fd(fd);
      if (!writes) return there;
      if (Result<Void> ready = there->prepare_writes(); !ready) {
        leave(there);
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
    auto tenure = std::make_shared<Tenure>(group_, inode, fd, caller);
    state.tenure = tenure;  // others wait for its beginning
    if (writes) writes_new_files_ = true;
    const std::uint64_t asked_at = epoch();
    Result<Void> begun = tenure->begin(writes);
    state.epoch = 0;  // what was seen without the lock is older
    if (auto error = tenure->take_sync_error()) state.sync_error = std::move(error);
    if (!begun) {
      state.tenure = {};
      state.changed.notify_all();
      return std::unexpected(begun.error());
    }
    learn(state, tenure->members(), asked_at);
    tenure->is_ready = true;
    ++tenure->users;
    all_.push_back(tenure);
    nursery_.spawn([this, tenure, &state] { keep(tenure, state); });
    state.changed.notify_all();
    // Although it may be wanted elsewhere already: it is used once, or nobody would get on.
    if (writes)
      if (Result<Void> ready = tenure->prepare_writes(); !ready) {
        leave(tenure);
        return std::unexpected(ready.error());
      }
    return tenure;
  }
}

TenurePtr Tenures::begin_with(Create& op, ChildSet targets, const Call& caller) {
  const bool is_written = (op.flags & O_ACCMODE) != O_RDONLY && writes_new_files_;
  const std::optional<Gfid> gfid = op.xdata.get_gfid(ashlar::keys::gfid_req);
  if (!is_written || !gfid || targets != group_.all() || group_.whole_writers() != targets)
    return {};
  const InodePtr inode = group_.inodes().intern(*gfid, S_IFREG);
  if (patience(*inode) == Nanos(0)) return {};
  state(*inode).is_wanted = false;
  auto tenure = std::make_shared<Tenure>(group_, inode, FdPtr(), caller);
  tenure->begin_with(op);
  return tenure;
}

void Tenures::keep_new(const TenurePtr& tenure) {
  InodeState& state = this->state(*tenure->inode());
  // Another fop has found the new name and asked for a lock of its own, or another client has.
  if (state.tenure || state.is_wanted) return end_behind(tenure);
  tenure->is_ready = true;
  state.tenure = tenure;
  all_.push_back(tenure);
  nursery_.spawn([this, tenure, &state] {
    keep(tenure, state);
    writes_new_files_ = tenure->has_changes();
  });
}

void Tenures::end_behind(const TenurePtr& tenure) {
  ++ending_;
  nursery_.spawn([this, tenure] {
    tenure->end();
    --ending_;
    ended_.notify_all();
  });
}

void Tenures::leave(const TenurePtr& tenure) {
  --tenure->users;
  tenure->last_use = group_.lane().now();
  if (patience(*tenure->inode()) == Nanos(0)) tenure->is_closing = true;
  tenure->changed.notify_all();
}

Nanos Tenures::patience(const Inode& inode) const {
  const Options& options = group_.options();
  const bool is_file = inode.type() == S_IFREG;
  if (!(is_file ? options.eager_lock : options.other_eager_lock)) return Nanos(0);
  return std::chrono::seconds(is_file ? options.eager_lock_timeout.count
                                      : options.other_eager_lock_timeout.count);
}

/// The fiber of a tenure: waits until it is due, and ends it.
void Tenures::keep(const TenurePtr& tenure, InodeState& state) {
  while (!tenure->is_closing) {
    const bool is_idle = tenure->users == 0;
    const Nanos end = tenure->last_use + patience(*tenure->inode());
    if (is_idle && group_.lane().now() >= end) break;
    if (tenure->changed.wait(is_idle ? end : never) == Wake::canceled) break;
  }
  tenure->is_closing = true;
  Shield shield;
  tenure->changed.wait_until([&] { return tenure->users == 0; });
  tenure->end();
  if (auto error = tenure->take_sync_error()) state.sync_error = std::move(error);
  if (tenure->has_lost_members()) forget(*tenure->inode());
  std::erase(all_, tenure);
  state.tenure = {};
  state.changed.notify_all();
  ended_.notify_all();
}

TenurePtr Tenures::current(Inode& inode) const {
  const auto* state = inode.slots().get<InodeState>(group_.index());
  return state && state->tenure && is_joinable(*state->tenure) ? state->tenure : TenurePtr();
}

TenurePtr Tenures::present(Inode& inode) const {
  const auto* state = inode.slots().get<InodeState>(group_.index());
  return state && state->tenure && state->tenure->is_ready ? state->tenure : TenurePtr();
}

void Tenures::learn(InodeState& state, ChildSet whole, std::uint64_t epoch, Nanos learned) const {
  if (epoch != this->epoch()) return;
  state.whole = whole;
  state.epoch = epoch;
  state.learned = learned;
}

bool Tenures::is_known(const InodeState& state) const {
  return state.epoch == epoch() && group_.lane().now() - state.learned < std::chrono::seconds(1);
}

void Tenures::forget(Inode& inode) {
  ++doubts_;
  state(inode).epoch = 0;
}

void Tenures::contended(const Gfid& gfid) {
  const InodePtr inode = group_.inodes().find(gfid);
  if (!inode) return;
  if (const TenurePtr tenure = present(*inode)) tenure->is_awaited = true;
  state(*inode).is_wanted = true;
  close(*inode);
}

void Tenures::close(Inode& inode) {
  const auto* state = inode.slots().get<InodeState>(group_.index());
  if (state && state->tenure) state->tenure->close();
}

void Tenures::end(Inode& inode) {
  InodeState& state = this->state(inode);
  const TenurePtr there = state.tenure;
  close(inode);
  if (there) state.changed.wait_until([&] { return state.tenure != there; });
}

void Tenures::close_all() {
  for (const TenurePtr& tenure : all_) tenure->close();
}

void Tenures::await_end() {
  Shield shield;
  ended_.wait_until([&] { return all_.empty() && ending_ == 0; });
}

}  // namespace ashlar::disperse
