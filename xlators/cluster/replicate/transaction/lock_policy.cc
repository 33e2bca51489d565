// Acquires replicate's locks, eager or not, and decides when they are released.
#include "xlators/cluster/replicate/transaction/lock_policy.h"

#include <algorithm>

#include "core/runtime/invariant.h"
#include "core/runtime/reached.h"
#include "protocol/caller_flags.h"
#include "xlators/cluster/replicate/keys.h"

namespace ashlar::replicate {
namespace {

/// Programs open many files with O_RDWR that they only read.
bool is_opened_to_write(std::int32_t flags) {
  return (flags & O_ACCMODE) == O_WRONLY || ((flags & O_ACCMODE) == O_RDWR && (flags & O_APPEND));
}

}  // namespace

// --- Acquiring -----------------------------------------------------------------------------------

bool EagerLocks::is_recent(Nanos time) const {
  return time != Nanos(0) && group_.lane().now() - time < delay();
}

bool EagerLocks::may_lock_eagerly(const LockState& lock_state, ChangeType type) const {
  if (!group_.options().eager_lock) return false;
  const Nanos now = group_.lane().now();
  if (delay() == Nanos(0) || now < lock_state.eager_after) return type == ChangeType::data;
  if (type != ChangeType::entry) return true;
  return is_recent(lock_state.last_acquired) ||
         (now >= uncontended_after_ && is_recent(last_entry_lock_));
}

bool EagerLocks::may_reuse(const HeldLock& held) const {
  // Bricks need not report contention for these locks, so they are renewed, behind any waiter.
  return held.type() == ChangeType::data || group_.lane().now() - held.began_at() < delay();
}

/// Heal locks a file anew for each piece that it copies, and must not wait for a turn each time.
bool EagerLocks::may_have_turn(const HeldLock& held) const {
  const bool is_needed = !held.is_for_open() || held.has_changes() || held.users > 0;
  return held.type() == ChangeType::data && is_needed &&
         held.good().value_or(group_.all()).contains(held.members());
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
    if (HeldLockPtr shared = await_usable(lock_state)) {
      held = std::move(shared);
    } else if (may_lock_eagerly(lock_state, type)) {
      held = begin_eager(lock_state, lockee, caller);
    } else {
      held = begin_single(lock_state, lockee, caller);
    }
  }
  lock_state.last_acquired = group_.lane().now();
  if (type == ChangeType::entry) {
    last_entry_lock_ = lock_state.last_acquired;
    record_entry_change(*lockee.inode);
  }
  if (type == ChangeType::data && lockee.fd && is_opened_to_write(lockee.fd->flags()))
    writes_opened_files_ = true;
  if (type == ChangeType::metadata && !caller.is_internal() && is_new_and_open(*lockee.inode))
    sets_new_attributes_ = true;
  if (!held) {
    lock_state.order.leave(ref.place);
    return std::unexpected(held.error());
  }
  ref.held = *held;
  invariant(ref.held->is_ready, "a change uses only a lock that the bricks have granted");
  add_user(*ref.held);
  ref.held->remember_fd(lockee.fd);
  if (type == ChangeType::metadata && lockee.fd) ref.held->expect_unlinked();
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
  if (Result<Void> begun = held->begin(lockee.change); !begun) {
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
  reserve(lock_state, held, lockee.extent.type == ChangeType::data);
  {
    Shield shield;
    lock_state.changed.wait_until([&] { return lock_state.single_count == 0; });
  }
  const Result<Void> begun = held->begin(lockee.change);
  if (!begun) {
    clear(lock_state);
    if (is_entry && begun.error() == Errno::again) {
      back_off(lock_state, ChangeType::entry);
      return HeldLockPtr();
    }
    return std::unexpected(begun.error());
  }
  invariant(lock_state.held == held && lock_state.single_count == 0,
            "an eager lock is the client's only lock of its type on the object");
  keep(lock_state, held);
  return held;
}

bool EagerLocks::prepare_open(const Open& op, const Call& caller) {
  if (!is_opened_to_write(op.flags) || !group_.options().eager_lock || delay() == Nanos(0) ||
      caller.is_internal() || caller_flags::has(caller, caller_flags::housekeeping))
    return false;
  LockState& lock_state =
      op.loc.inode->slots().get_or_make<InodeState>(group_.index()).lock_state(ChangeType::data);
  const bool is_contended = group_.lane().now() < lock_state.eager_after;
  lock_state.is_reopened = !is_contended && is_recent(lock_state.flushed_at);
  // An open must not request a vote.
  const bool needs_vote = group_.quorum().is_arbitrated() && group_.up() != group_.all();
  return writes_opened_files_ && !is_contended && !needs_vote;
}

void EagerLocks::lock_for_open(const InodePtr& file, const Call& caller) {
  const Shield shield;
  if (is_locked(*file, ChangeType::data)) return;
  LockState& lock_state =
      file->slots().get_or_make<InodeState>(group_.index()).lock_state(ChangeType::data);
  const Lockee whole{.inode = file, .fd = {}, .extent = Extent::whole(ChangeType::data)};
  const auto held = std::make_shared<HeldLock>(
      group_, replicas_, make_lock(whole, caller, true),
      HeldLock::Plan{.is_eager = true, .gives_up = true, .is_for_open = true});
  reserve(lock_state, held, false);
  const Result<Void> begun = held->begin();
  if (begun) {
    reached("replicate: an open takes the data lock");
    return keep(lock_state, held);
  }
  if (begun.error() == Errno::again) back_off(lock_state, ChangeType::data);
  clear(lock_state);  // the first write locks, and reports any error
}

void EagerLocks::finish_open(Inode& file, const FdPtr& fd) {
  const HeldLockPtr held =
      file.slots().get_or_make<InodeState>(group_.index()).lock_state(ChangeType::data).held;
  if (!held || !held->is_for_open()) return;
  held->remember_fd(fd);
  if (!fd && !held->has_changes()) held->close();
}

bool EagerLocks::expects_removal() const {
  return is_recent(last_rmdir_) && group_.lane().now() >= uncontended_after_ &&
         group_.up() == group_.all();
}

void EagerLocks::lock_ahead(const InodePtr& directory, const Call& caller) {
  Shield shield;
  auto& state = directory->slots().get_or_make<InodeState>(group_.index());
  LockState& lock_state = state.lock_state(ChangeType::entry);
  if (is_locked(*directory, ChangeType::entry) || !may_lock_eagerly(lock_state, ChangeType::entry))
    return;
  const Lockee whole{.inode = directory, .fd = {}, .extent = Extent::whole(ChangeType::entry)};
  (void)begin_eager(lock_state, whole, caller);  // after a failure, the first change locks
}

void EagerLocks::lock_attributes_ahead(const InodePtr& file, const Call& caller) {
  constexpr ChangeType type = ChangeType::metadata;
  const Shield shield;
  LockState& lock_state = file->slots().get_or_make<InodeState>(group_.index()).lock_state(type);
  if (group_.up() != group_.all() || is_locked(*file, type) || !may_lock_eagerly(lock_state, type))
    return;
  const Lockee whole{.inode = file, .fd = {}, .extent = Extent::whole(type)};
  const auto held = std::make_shared<HeldLock>(group_, replicas_, make_lock(whole, caller, true),
                                               HeldLock::Plan{.is_eager = true, .gives_up = true});
  reserve(lock_state, held, false);
  if (!held->begin()) return clear(lock_state);  // the change locks, and reports any error
  reached("replicate: a lookup takes the lock of the attributes");
  keep(lock_state, held);
}

Answers<Lookup> EagerLocks::lock_with_lookup(const InodePtr& directory, Call call, Lookup op) {
  auto& state = directory->slots().get_or_make<InodeState>(group_.index());
  LockState& lock_state = state.lock_state(ChangeType::entry);
  const bool may_lock = group_.options().eager_lock && delay() != Nanos(0) &&
                        group_.lane().now() >= std::max(uncontended_after_, lock_state.eager_after);
  if (!may_lock || group_.up() != group_.all() || is_locked(*directory, ChangeType::entry))
    return group_.wind_all(group_.up(), call, op);
  // Without the reply, the client would not know that it has to unlock.
  Shield shield;
  call.deadline = never;
  auto held = std::make_shared<HeldLock>(
      group_, replicas_, BrickLock::make(group_, directory, Extent::whole(ChangeType::entry), call),
      HeldLock::Plan{.is_eager = true});
  held->request_first(op.xdata);
  reserve(lock_state, held, false);
  Answers<Lookup> answers = group_.wind_all(group_.all(), call, op);
  held->adopt(with_first_lock(answers));
  if (held->members() == group_.all()) {
    keep(lock_state, held);
  } else {
    held->end();
    clear(lock_state);
  }
  return answers;
}

// --- New objects --------------------------------------------------------------------------------

HeldLockPtr EagerLocks::request_with_create(Create& op, ChildSet targets, const Call& caller) {
  if (!expects_write(op) || !group_.options().eager_lock || delay() == Nanos(0)) return {};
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
  SharedLock::share_created_fd(held, group_, fd);
  auto& state = held->inode()->slots().get_or_make<InodeState>(group_.index());
  LockState& lock_state = state.lock_state(ChangeType::data);
  const bool is_free = !lock_state.held && lock_state.single_count == 0;
  if (!fd || !is_free || held->members() != group_.all()) return release_in_background(held);
  keep_from_create(lock_state, held);
}

HeldLockPtr EagerLocks::request_first(Create& op, ChildSet targets, const Call& caller) {
  if (!sets_new_attributes_ || !expects_write(op) || !group_.options().optimistic) return {};
  return request_first(op.xdata, targets, caller, ChangeType::metadata);
}

HeldLockPtr EagerLocks::request_first(Mkdir& op, ChildSet targets, const Call& caller) {
  if (!expects_entries(op.xdata.get_gfid(keys::gfid_req).value_or(Gfid::null())) ||
      group_.lane().now() < uncontended_after_)
    return {};
  return request_first(op.xdata, targets, caller, ChangeType::entry);
}

HeldLockPtr EagerLocks::request_first(Dict& xdata, ChildSet targets, const Call& caller,
                                      ChangeType type) {
  const std::optional<Gfid> gfid = xdata.get_gfid(keys::gfid_req);
  // An object that distribute creates again may have left remains on some bricks.
  if (!gfid || caller.is_internal() || xdata.contains(keys::internal_fop)) return {};
  if (!group_.options().eager_lock || delay() == Nanos(0)) return {};
  if (targets != group_.all() || !group_.all_support_steps()) return {};
  const InodePtr inode =
      group_.inodes().intern(*gfid, type == ChangeType::entry ? S_IFDIR : S_IFREG);
  auto held = std::make_shared<HeldLock>(
      group_, replicas_, BrickLock::make(group_, inode, Extent::whole(type), caller),
      HeldLock::Plan{.is_eager = true});
  held->request_first(xdata);
  return held;
}

void EagerLocks::keep_first(const HeldLockPtr& held, ChildSet granted) {
  if (granted.empty()) return;
  held->adopt_first(granted);
  if (is_locked(*held->inode(), held->type()) || held->members() != group_.all())
    return release_in_background(held);
  keep(held->inode()->slots().get_or_make<InodeState>(group_.index()).lock_state(held->type()),
       held);
}

std::optional<EagerLocks::LockRef> EagerLocks::share_attributes(const InodePtr& file) {
  sets_new_attributes_ = true;
  const HeldLockPtr held = find_open(*file, ChangeType::metadata);
  if (!held || !held->is_from_creation || held->members() != group_.all()) return {};
  LockState& lock_state =
      file->slots().get_or_make<InodeState>(group_.index()).lock_state(ChangeType::metadata);
  if (!lock_state.order.empty()) return {};
  add_user(*held);
  return LockRef{.held = held,
                 .lock_state = &lock_state,
                 .place = lock_state.order.enter(Extent::whole(ChangeType::metadata)),
                 .index_names = {}};
}

void EagerLocks::on_released(HeldLock& held) {
  if (held.is_for_open() && !held.has_changes()) writes_opened_files_ = false;
  if (held.is_from_creation && held.type() == ChangeType::metadata)
    sets_new_attributes_ = held.has_changes();
}

HeldLockPtr EagerLocks::find_open(Inode& inode, ChangeType type) const {
  auto* state = inode.slots().get<InodeState>(group_.index());
  const LockState* lock_state = state ? state->find_lock_state(type) : nullptr;
  return lock_state && lock_state->held && is_open(*lock_state->held) ? lock_state->held
                                                                      : HeldLockPtr();
}

/// Whether this client has created the file, and its program has not closed it yet.
bool EagerLocks::is_new_and_open(Inode& file) const {
  const HeldLockPtr data = find_open(file, ChangeType::data);
  return data && data->is_from_creation && data->closes_at == never;
}

void EagerLocks::back_off(LockState& lock_state, ChangeType type) {
  lock_state.backoff = std::clamp(lock_state.backoff * 2, backoff_min, backoff_max);
  lock_state.eager_after = group_.lane().now() + lock_state.backoff;
  lock_state.is_reopened = false;
  if (type == ChangeType::entry) uncontended_after_ = group_.lane().now() + backoff_max;
}

// --- Releasing -----------------------------------------------------------------------------------

void EagerLocks::release(LockRef ref, bool ends_now) {
  const HeldLockPtr held = std::move(ref.held);
  invariant(held->users > 0, "each change leaves its lock once");
  if (held->is_eager()) {
    ref.lock_state->order.leave(ref.place);
    held->is_awaited |= ends_now;
    return remove_user(*held, ends_now || delay() == Nanos(0));
  }
  remove_user(*held, false);
  release_in_background(held, [&lock_state = *ref.lock_state, place = ref.place] {
    // The next change may start only now, because its lock has another owner.
    lock_state.order.leave(place);
    --lock_state.single_count;
    lock_state.changed.notify_all();
  });
}

Nanos EagerLocks::expiry(const HeldLock& held) const {
  return (held.type() == ChangeType::data ? held.last_use : held.began_at()) + delay();
}

// --- Closing -------------------------------------------------------------------------------------

void EagerLocks::on_contention(const Gfid& gfid, ChangeType type) {
  const InodePtr inode = group_.inodes().find(gfid);
  auto* state = inode ? inode->slots().get<InodeState>(group_.index()) : nullptr;
  LockState* lock_state = state ? state->find_lock_state(type) : nullptr;
  if (!lock_state || !lock_state->held) return;
  hand_over(*lock_state);
  if (type != ChangeType::metadata) back_off(*lock_state, type);
}

void EagerLocks::on_contention(const LockRef& ref) {
  if (ref.held->is_eager()) hand_over(*ref.lock_state);
}

void EagerLocks::close(Inode& inode, ChangeType type) {
  auto* state = inode.slots().get<InodeState>(group_.index());
  LockState* lock_state = state ? state->find_lock_state(type) : nullptr;
  if (lock_state && lock_state->held && lock_state->held->is_ready) lock_state->held->close();
}

void EagerLocks::file_flushed(Inode& file) {
  const HeldLockPtr data = find_open(file, ChangeType::data);
  if (!data) return close(file, ChangeType::data);
  // A shell duplicates the descriptor and closes the original before it writes.
  if (data->is_for_open() && !data->has_changes()) return;
  LockState& lock_state =
      file.slots().get_or_make<InodeState>(group_.index()).lock_state(ChangeType::data);
  lock_state.flushed_at = group_.lane().now();
  if (lock_state.is_reopened) {
    reached("replicate: the data lock outlasts a close");
    return;
  }
  if (const HeldLockPtr attributes = find_open(file, ChangeType::metadata);
      attributes && attributes->is_from_creation)
    data->end_together_with(attributes);
  const Nanos now = group_.lane().now();
  if (data->needs_sync() && now >= lock_state.eager_after && defer_sync(*data)) {
    reached("replicate: closed files are synced together");
    return;
  }
  data->file_flushed(now);
}

bool EagerLocks::is_locked(Inode& inode, ChangeType type) const {
  auto* state = inode.slots().get<InodeState>(group_.index());
  const LockState* lock_state = state ? state->find_lock_state(type) : nullptr;
  return lock_state && (lock_state->held || lock_state->single_count > 0);
}

}  // namespace ashlar::replicate
