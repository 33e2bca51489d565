// Tenures that changes share, and when they end.
#include "xlators/cluster/replicate/transaction/lock_policy.h"

#include <fcntl.h>

#include <algorithm>

#include "xlators/cluster/replicate/keys.h"

namespace ashlar::replicate {

// --- Joining ------------------------------------------------------------------------------------

bool EagerLocks::may_share(const Sharing& sharing, ChangeType type) const {
  if (!group_.options().eager_lock) return false;
  const Nanos now = group_.lane().now();
  if (delay() == Nanos(0) || now < sharing.shares_after) return type == ChangeType::data;
  if (type != ChangeType::entry) return true;
  return sharing.last_join != Nanos(0) && now - sharing.last_join < delay();
}

bool EagerLocks::is_joinable(const Tenure& tenure) const {
  if (tenure.is_closing || tenure.generation() != group_.generation()) return false;
  // Bricks need not tell that somebody waits for these; the next lock comes after his.
  return tenure.type() == ChangeType::data || group_.lane().now() - tenure.began_at() < delay();
}

Result<EagerLocks::Share> EagerLocks::join(const Lockee& lockee, const Call& caller) {
  const ChangeType type = lockee.extent.type;
  auto& state = lockee.inode->slots().get_or_make<InodeState>(group_.index());
  Sharing& sharing = state.sharing(type);
  Share share{.tenure = {},
              .sharing = &sharing,
              .place = sharing.order.enter(lockee.extent),
              .has_marks = lockee.has_marks,
              .index_names = lockee.index_names};
  Result<TenurePtr> tenure = TenurePtr();
  while (tenure && !*tenure) {
    const TenurePtr shared = sharing.eager;
    if (shared && shared->is_ready && is_joinable(*shared)) {
      tenure = shared;
    } else if (shared) {
      if (shared->is_ready) shared->close();
      sharing.changed.wait();  // begins or ends
    } else if (may_share(sharing, type)) {
      tenure = begin_eager(sharing, lockee, caller);
    } else {
      tenure = begin_single(sharing, lockee, caller);
    }
  }
  sharing.last_join = group_.lane().now();
  if (!tenure) {
    sharing.order.leave(share.place);
    return std::unexpected(tenure.error());
  }
  share.tenure = *tenure;
  ++share.tenure->users;
  share.tenure->remember_fd(lockee.fd);
  if (type == ChangeType::entry && share.tenure->is_eager())
    share.tenure->known_names.add(lockee.extent.names);
  return share;
}

BrickLock EagerLocks::make_lock(const Lockee& lockee, const Call& caller, bool is_eager) const {
  const bool is_whole = is_eager || (lockee.extent.type == ChangeType::data &&
                                     (group_.options().full_lock || !group_.arbiters().empty()));
  BrickLock lock = BrickLock::make(
      group_, lockee.inode, is_whole ? Extent::whole(lockee.extent.type) : lockee.extent, caller);
  if (lockee.fd && !lockee.fd->is_anonymous()) lock.fd = lockee.fd;
  return lock;
}

Result<TenurePtr> EagerLocks::begin_single(Sharing& sharing, const Lockee& lockee,
                                           const Call& caller) {
  auto tenure =
      std::make_shared<Tenure>(group_, copies_, make_lock(lockee, caller, false), Tenure::Plan{});
  ++sharing.single_count;
  if (Result<Void> begun = tenure->begin(); !begun) {
    --sharing.single_count;
    sharing.changed.notify_all();
    return std::unexpected(begun.error());
  }
  tenure->is_ready = true;
  return tenure;
}

Result<TenurePtr> EagerLocks::begin_eager(Sharing& sharing, const Lockee& lockee,
                                          const Call& caller) {
  const bool is_entry = lockee.extent.type == ChangeType::entry;
  auto tenure = std::make_shared<Tenure>(group_, copies_, make_lock(lockee, caller, true),
                                         Tenure::Plan{.is_eager = true, .gives_up = is_entry});
  sharing.eager = tenure;  // others wait for its beginning
  if (lockee.extent.type == ChangeType::data) writes_new_files_ = true;
  {
    Shield shield;
    sharing.changed.wait_until([&] { return sharing.single_count == 0; });
  }
  const Result<Void> begun = tenure->begin();
  if (!begun) {
    sharing.eager = {};
    sharing.changed.notify_all();
    if (is_entry && begun.error() == Errno::again) {
      hold_back(sharing);
      return TenurePtr();
    }
    return std::unexpected(begun.error());
  }
  tenure->is_ready = true;
  eager_.push_back(tenure);
  nursery_.spawn([this, tenure, &sharing] { keep(tenure, sharing); });
  sharing.changed.notify_all();
  return tenure;
}

// --- New files ----------------------------------------------------------------------------------

TenurePtr EagerLocks::begin_with(Create& op, ChildSet targets, const Call& caller) {
  const bool is_written = (op.flags & O_ACCMODE) != O_RDONLY && writes_new_files_;
  if (!is_written || !group_.options().eager_lock || delay() == Nanos(0)) return {};
  const std::optional<Gfid> gfid = op.xdata.get_gfid(keys::gfid_req);
  if (!gfid || targets != group_.all()) return {};
  for (const std::size_t child : targets)
    if (!group_[child].joins) return {};
  BrickLock lock = BrickLock::make(group_, group_.inodes().intern(*gfid, S_IFREG),
                                   Extent::whole(ChangeType::data), caller);
  auto tenure =
      std::make_shared<Tenure>(group_, copies_, std::move(lock), Tenure::Plan{.is_eager = true});
  tenure->begin_with(op);
  return tenure;
}

void EagerLocks::keep_new(const TenurePtr& tenure, const FdPtr& fd) {
  if (tenure->members().empty()) return;
  tenure->remember_fd(fd);
  auto& state = tenure->inode()->slots().get_or_make<InodeState>(group_.index());
  Sharing& sharing = state.sharing(ChangeType::data);
  const bool is_free = !sharing.eager && sharing.single_count == 0;
  if (!fd || !is_free || tenure->members() != group_.all()) {
    ++ending_;
    nursery_.spawn([this, tenure] {
      tenure->end();
      --ending_;
      ended_.notify_all();
    });
    return;
  }
  tenure->is_ready = true;
  sharing.eager = tenure;
  eager_.push_back(tenure);
  nursery_.spawn([this, tenure, &sharing] {
    keep(tenure, sharing);
    writes_new_files_ = tenure->has_changes();
  });
}

TenurePtr EagerLocks::held(Inode& inode, ChangeType type) const {
  auto* state = inode.slots().get<InodeState>(group_.index());
  const Sharing* sharing = state ? state->find_sharing(type) : nullptr;
  if (!sharing || !sharing->eager) return {};
  const TenurePtr& tenure = sharing->eager;
  return tenure->is_ready && !tenure->is_closing && tenure->generation() == group_.generation()
             ? tenure
             : TenurePtr();
}

void EagerLocks::hold_back(Sharing& sharing) {
  sharing.restraint = std::clamp(sharing.restraint * 2, restraint_min, restraint_max);
  sharing.shares_after = group_.lane().now() + sharing.restraint;
}

// --- Leaving ------------------------------------------------------------------------------------

void EagerLocks::leave(Share share, bool ends_now) {
  const TenurePtr tenure = std::move(share.tenure);
  --tenure->users;
  tenure->last_use = group_.lane().now();
  if (tenure->is_eager()) {
    share.sharing->order.leave(share.place);
    if (ends_now || delay() == Nanos(0)) tenure->is_closing = true;
    tenure->is_awaited |= ends_now;
    tenure->changed.notify_all();
    return;
  }
  ++ending_;
  nursery_.spawn([this, tenure, share = std::move(share)] {
    tenure->end();
    // Only now, for the next one's lock is another owner's.
    share.sharing->order.leave(share.place);
    --share.sharing->single_count;
    share.sharing->changed.notify_all();
    --ending_;
    ended_.notify_all();
  });
}

/// Lane time from which an idle tenure is not kept.
Nanos EagerLocks::end_of(const Tenure& tenure) const {
  return (tenure.type() == ChangeType::data ? tenure.last_use : tenure.began_at()) + delay();
}

/// The fiber of an eager tenure: waits until it is due, and ends it.
void EagerLocks::keep(const TenurePtr& tenure, Sharing& sharing) {
  while (!tenure->is_closing) {
    const bool is_idle = tenure->users == 0;
    if (is_idle && group_.lane().now() >= end_of(*tenure)) break;
    if (tenure->changed.wait(is_idle ? end_of(*tenure) : never) == Wake::canceled) break;
  }
  tenure->is_closing = true;
  Shield shield;
  tenure->changed.wait_until([&] { return tenure->users == 0; });
  tenure->end();
  std::erase(eager_, tenure);
  sharing.eager = {};
  sharing.changed.notify_all();
  ended_.notify_all();
}

// --- Giving back --------------------------------------------------------------------------------

void EagerLocks::contended(const Gfid& gfid, ChangeType type) {
  const InodePtr inode = group_.inodes().find(gfid);
  auto* state = inode ? inode->slots().get<InodeState>(group_.index()) : nullptr;
  Sharing* sharing = state ? state->find_sharing(type) : nullptr;
  if (!sharing || !sharing->eager) return;
  sharing->eager->is_awaited = true;
  sharing->eager->close();
  if (type == ChangeType::entry) hold_back(*sharing);
}

void EagerLocks::close_all() {
  for (const TenurePtr& tenure : eager_) tenure->close();
}

void EagerLocks::close(Inode& inode, ChangeType type) {
  auto* state = inode.slots().get<InodeState>(group_.index());
  Sharing* sharing = state ? state->find_sharing(type) : nullptr;
  if (sharing && sharing->eager && sharing->eager->is_ready) sharing->eager->close();
}

bool EagerLocks::is_shared(Inode& inode, ChangeType type) const {
  auto* state = inode.slots().get<InodeState>(group_.index());
  const Sharing* sharing = state ? state->find_sharing(type) : nullptr;
  return sharing && (sharing->eager || sharing->single_count > 0);
}

void EagerLocks::await_end() {
  Shield shield;
  ended_.wait_until([&] { return eager_.empty() && ending_ == 0; });
}

}  // namespace ashlar::replicate
