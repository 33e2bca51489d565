// Eager locking: a client keeps a brick lock after a fop, so that later fops need no round trip to
// lock and unlock. This file defines the lifetime of such a lock for replicate and disperse.
#pragma once

#include <fcntl.h>

#include <algorithm>
#include <chrono>
#include <list>
#include <memory>
#include <optional>
#include <utility>

#include "core/runtime/invariant.h"
#include "core/runtime/reached.h"
#include "core/sync.h"
#include "xlators/cluster/common/lock/brick_lock.h"
#include "xlators/cluster/common/lock/known_names.h"
#include "xlators/cluster/common/lock/lock_turn.h"

namespace ashlar::cluster {

/// A brick lock that several fops of one client can use. A translator derives its own lock type,
/// which adds `end()` (post-op and unlock; suspends) and `has_changes()`.
///
/// States  being acquired -> ready -> closing -> released. Only a ready lock gains users, and a
///         closing lock is released when its last user leaves.
class SharedLock {
 public:
  const InodePtr& inode() const { return lock_.inode; }
  bool is_shared() const { return lock_.extent.is_shared; }
  /// ChildGroup::generation() at the time when the lock was requested.
  std::uint32_t generation() const { return generation_; }
  /// See BrickLock::round_trip.
  Nanos round_trip() const { return lock_.round_trip; }
  /// Keeps the first real fd, through which the file can be reached after its last name is gone.
  void remember_fd(const FdPtr& fd) {
    if (!lock_.fd && fd && !fd->is_anonymous()) lock_.fd = fd;
  }
  /// Called when a program closes the file, which closes the lock too. The lock from a CREATE waits
  /// briefly for the release of the fd, so that its last message can close the file on the bricks.
  void file_flushed(Nanos now) {
    constexpr Nanos release_delay_max = std::chrono::milliseconds(10);
    if (!shares_created_fd_ || lock_.is_last_fd_user) return close();
    closes_at = std::min(closes_at, now + release_delay_max);
    changed.notify_all();
  }
  /// As remember_fd(), for the fd that the lock's CREATE returned. The lock gets an fd of its own
  /// on the same descriptors of the bricks, so that it learns when `fd` is released.
  static void share_created_fd(const std::shared_ptr<SharedLock>& lock, const ChildGroup& group,
                               const FdPtr& fd) {
    OpenFd* open = fd ? group.open_fd(*fd) : nullptr;
    if (!open || lock->lock_.fd) return;
    lock->lock_.fd = group.make_fd(fd->inode(), open->flags, fd->pid(), open->fds);
    lock->shares_created_fd_ = true;
    open->on_release = [weak = std::weak_ptr(lock)] {
      const std::shared_ptr<SharedLock> alive = weak.lock();
      if (!alive) return;
      alive->lock_.is_last_fd_user = true;
      if (alive->closes_at != never) alive->close();
    };
  }
  /// Admits no more users. The lock is released as soon as it is idle.
  void close() {
    is_closing = true;
    changed.notify_all();
  }

  std::size_t users = 0;
  bool is_ready = false;  ///< The bricks have granted the lock.
  bool is_closing = false;
  bool is_awaited = false;  ///< A fop or another client waits, so the unlock must not be deferred.
  bool is_contended = false;  ///< Another client waits.
  /// Set if the lock has stayed open all the same.
  std::optional<LockTurn> current_turn;
  bool is_from_creation = false;  ///< The bricks granted it before the object existed.
  KnownNames known_names;         ///< Used if a whole directory is locked.
  Nanos last_use{0};
  Nanos closes_at = never;  ///< From then on the lock is closed as soon as it is idle.
  Condition changed;        ///< Signaled when a user leaves and when the lock is closed.

 protected:
  explicit SharedLock(BrickLock lock) : lock_(std::move(lock)) {}
  ~SharedLock() = default;

  BrickLock lock_;
  std::uint32_t generation_ = 0;

 private:
  bool shares_created_fd_ = false;
};

/// The place for one eager lock. It is stored with the inode, which the lock keeps alive.
template <class Lock>
struct EagerLockEntry {
  std::shared_ptr<Lock> held;  ///< In any state before "released"; otherwise null.
  Condition changed;           ///< Signaled when `held` becomes ready or null.
  TurnHistory turns;
};

/// The eager locks that a client holds on one group of bricks. Each lock has a fiber that releases
/// it when it has expired or was closed. A derived class acquires the locks and sets the policy:
/// what is locked, and for how long.
template <class Lock>
class EagerLockTable {
 public:
  EagerLockTable(const EagerLockTable&) = delete;
  EagerLockTable& operator=(const EagerLockTable&) = delete;

  /// Closes every lock in the table. Does not suspend.
  void close_all() {
    for (const LockPtr& lock : kept_) lock->close();
  }
  /// Suspends until the table is empty and all background releases have finished.
  void await_released() {
    Shield shield;
    released_.wait_until([&] { return kept_.empty() && releasing_ == 0; });
  }
  std::size_t size() const { return kept_.size(); }

 protected:
  using LockPtr = std::shared_ptr<Lock>;
  using Entry = EagerLockEntry<Lock>;

  EagerLockTable(const ChildGroup& group, Nursery& nursery) : children_(group), nursery_(nursery) {}
  ~EagerLockTable() = default;

  /// The lane time from which an idle lock is no longer kept.
  virtual Nanos expiry(const Lock& lock) const = 0;
  /// A further condition for giving an open lock to another fop.
  virtual bool may_reuse(const Lock&) const { return true; }
  /// Whether the lock may stay open for a turn while another client waits. Is asked again whenever
  /// a fop leaves the lock.
  virtual bool may_have_turn(const Lock& lock) const = 0;
  /// Called after the unlock, before the waiting fops run. Must not suspend.
  virtual void on_released(Lock&) {}

  /// The lock is ready, is not closing, and no child has connected or disconnected since.
  bool is_open(const Lock& lock) const {
    return lock.is_ready && !lock.is_closing && lock.generation() == children_.generation();
  }

  /// Returns the entry's lock as soon as a fop can use it, or null as soon as the entry is empty.
  /// Closes a lock that cannot be used any more. Suspends.
  LockPtr await_usable(Entry& entry) {
    // A program that uses a file again right after its close, as rsync does, probably does the same
    // with the next files. Their unlocks must not wait for a later message.
    if (entry.held && entry.held->is_closing && !entry.held->is_contended &&
        !entry.held->inode()->is_dir())
      defers_unlocks_after_ = children_.lane().now() + std::chrono::seconds(1);
    while (LockPtr lock = entry.held) {
      if (is_open(*lock) && may_reuse(*lock)) return lock;
      lock->is_awaited = true;
      if (lock->is_ready) lock->close();
      entry.changed.wait();
    }
    return {};
  }
  /// Reserves an empty entry for a lock that is about to be acquired, so that other fops wait for
  /// it. Either keep() or clear() must follow.
  void reserve(Entry& entry, const LockPtr& lock, bool is_for_writing) {
    entry.held = lock;
    if (is_for_writing) writes_new_files_ = true;
  }
  /// Empties the entry and wakes the fops that wait for it.
  static void clear(Entry& entry) {
    entry.held = {};
    entry.changed.notify_all();
  }
  /// Adds a lock that the bricks have granted to the table, and wakes the fops that wait for it.
  void keep(Entry& entry, const LockPtr& lock) {
    add(entry, lock);
    nursery_.spawn([this, lock, &entry] { release_when_due(entry, lock); });
    entry.changed.notify_all();
  }

  /// Whether `op` should ask for the lock that the first write will need. After a new file has
  /// stayed empty, creates stop asking until the client locks some file for writing.
  bool expects_write(const Create& op) const {
    return (op.flags & O_ACCMODE) != O_RDONLY && writes_new_files_;
  }
  /// As keep(), for a lock that came with a CREATE. The entry is empty.
  void keep_from_create(Entry& entry, const LockPtr& lock) {
    add(entry, lock);
    nursery_.spawn([this, lock, &entry] {
      release_when_due(entry, lock);
      writes_new_files_ = lock->has_changes();
    });
  }

  /// Whether a MKDIR should ask for the lock of the new directory. After three directories in a row
  /// have stayed empty, it does not until record_entry_change() has seen the latest one.
  bool expects_entries(const Gfid& directory) {
    newest_directory_ = directory;
    empty_directories_ = std::min(empty_directories_ + 1, empty_directories_max + 1);
    return empty_directories_ <= empty_directories_max;
  }
  void record_entry_change(const Inode& directory) {
    if (directory.gfid() == newest_directory_) empty_directories_ = 0;
  }

  /// Is called at the close of a file that must be synced before its unlock. The first file of a
  /// series is synced at once. The others wait for each other, because concurrent syncs share the
  /// flushes of a disk. Returns true if the lock stays open until then.
  bool defer_sync(Lock& lock) {
    constexpr Nanos pause_max = std::chrono::milliseconds(250);
    constexpr Nanos gathering_time = std::chrono::milliseconds(900);
    constexpr std::size_t files_max = 40;  // more syncs would keep a brick's other changes waiting
    const Nanos now = children_.lane().now();
    if (now >= shared_sync_at_ || shared_sync_files_ == files_max) {
      shared_sync_at_ = now < shared_sync_at_ + pause_max ? now + gathering_time : now;
      shared_sync_files_ = 0;
    }
    ++shared_sync_files_;
    if (shared_sync_at_ <= now) return false;
    lock.closes_at = std::min(lock.closes_at, shared_sync_at_);
    lock.changed.notify_all();
    return true;
  }

  /// Called when another client waits for the entry's lock. Closes the lock at once, or at the end
  /// of a turn. Does not suspend.
  void hand_over(Entry& entry) {
    if (!entry.held || std::exchange(entry.held->is_contended, true)) return;
    entry.held->is_awaited = true;
    if (entry.held->is_ready) begin_turn_or_close(entry, 1);
  }

  /// Begins one fop's use of a lock that is ready.
  static void add_user(Lock& lock) {
    ++lock.users;
    if (!lock.current_turn) return;
    invariant(lock.current_turn->uses < LockTurn::uses_max,
              "a turn admits a limited number of fops");
    if (++lock.current_turn->uses == 2) reached("a contended lock serves several fops");
    if (lock.current_turn->uses == LockTurn::uses_max) lock.close();
  }
  /// Ends one fop's use of a lock, and closes the lock if `closes` is set. Does not suspend.
  void remove_user(Lock& lock, bool closes) {
    --lock.users;
    lock.last_use = children_.lane().now();
    if (closes || (lock.current_turn && !may_have_turn(lock))) lock.is_closing = true;
    lock.changed.notify_all();
  }
  /// Releases a lock that is not in the table on a new fiber, and then calls `then` there.
  template <class Then>
  void release_in_background(const LockPtr& lock, Then then) {
    ++releasing_;
    nursery_.spawn([this, lock, then = std::move(then)] {
      lock->end();
      then();
      --releasing_;
      released_.notify_all();
    });
  }
  void release_in_background(const LockPtr& lock) {
    release_in_background(lock, [] {});
  }

 private:
  void add(Entry& entry, const LockPtr& lock) {
    lock->is_ready = true;
    entry.held = lock;
    kept_.push_back(lock);
    if (lock->is_contended) begin_turn_or_close(entry, 0);
  }

  /// A holder that pauses for longer than a hand-over takes gains nothing from keeping the lock.
  void begin_turn_or_close(Entry& entry, std::size_t earlier_uses) {
    Lock& lock = *entry.held;
    const Nanos now = children_.lane().now();
    const Nanos hand_over_time = lock.round_trip() * static_cast<Nanos::rep>(children_.size() + 2);
    const bool is_in_use = lock.users > 0 || now < lock.last_use + hand_over_time;
    if (lock.is_closing || !is_in_use || !may_have_turn(lock) || !entry.turns.allow_turn())
      return lock.close();
    lock.current_turn = {
        .ends_at = now + LockTurn::time_max, .idle_max = hand_over_time, .uses = earlier_uses};
    lock.changed.notify_all();
  }

  /// When the lock is closed, unless it is used or closed before.
  Nanos closing_time(const Lock& lock) const {
    const Nanos in_any_case = lock.current_turn ? lock.current_turn->ends_at : never;
    if (lock.users > 0) return in_any_case;
    const Nanos after_pause =
        lock.current_turn ? lock.last_use + lock.current_turn->idle_max : never;
    return std::min({in_any_case, after_pause, expiry(lock), lock.closes_at});
  }

  /// The body of a lock's fiber.
  void release_when_due(Entry& entry, const LockPtr& lock) {
    while (!lock->is_closing) {
      const Nanos deadline = closing_time(*lock);
      if (children_.lane().now() >= deadline) break;
      if (lock->changed.wait(deadline) == Wake::canceled) break;
    }
    lock->is_closing = true;
    if (lock->current_turn) entry.turns.record(*lock->current_turn);
    Shield shield;
    lock->changed.wait_until([&] { return lock->users == 0; });
    lock->is_awaited |= children_.lane().now() < defers_unlocks_after_;
    lock->end();
    on_released(*lock);
    std::erase(kept_, lock);
    clear(entry);
    released_.notify_all();
  }

  const ChildGroup& children_;
  Nanos defers_unlocks_after_{0};
  Nursery& nursery_;
  std::list<LockPtr> kept_;
  std::size_t releasing_ = 0;  ///< The fibers of release_in_background().
  bool writes_new_files_ = true;
  static constexpr int empty_directories_max = 3;
  Gfid newest_directory_;
  int empty_directories_ = 0;
  Nanos shared_sync_at_{0};            ///< The time that defer_sync() has given to the last file.
  std::size_t shared_sync_files_ = 0;  ///< How many files have got that time.
  Condition released_;
};

}  // namespace ashlar::cluster
