// The state that replicate keeps with an inode.
#pragma once

#include <array>
#include <memory>
#include <optional>

#include "core/slots.h"
#include "xlators/cluster/replicate/transaction/held_lock.h"

namespace ashlar::replicate {

/// What the replies to a file's last write have shown, for WriteGroups.
struct Overwrites {
  std::uint32_t generation = 0;  ///< The group's generation before that write.
  ChildSet inviting;             ///< The children that have sent write_ranges::invited.
  std::uint64_t file_bytes = 0;  ///< A hint only: the bricks reject a group that extends the file.
};

/// The locks for the changes of one type to one inode.
struct LockState : EagerLockEntry<HeldLock> {
  LocalOrder order;
  std::size_t single_count = 0;  ///< The non-eager locks that are not released yet.
  Nanos last_acquired{0};
  Nanos eager_after{0};      ///< After contention, no lock is taken ahead of need before this time.
  Nanos backoff{0};          ///< The length of the last such pause.
  Nanos flushed_at{0};       ///< When a program last closed the file while its data was locked.
  bool is_reopened = false;  ///< The last open for writing came soon after that.
  Overwrites overwrites;
};

/// The children with a good replica, according to the changelogs. For a directory, `data` refers to
/// its entries.
struct Readable {
  ChildSet data, metadata;
  /// An unverified brick answered, and may have to be blamed before the next change.
  bool has_unverified = false;
  ChildSet with_names_in_doubt = {};  ///< See with_names_in_doubt().
  /// A replica without blame is dirty for metadata, see Replicate::settle_attributes().
  bool has_dirty_attributes = false;
  /// If a write is under way or was interrupted: the replicas that heal could choose, including
  /// those that are down. Empty if there is only one. See Replicate::settle_data().
  ChildSet rivals = {};
  ChildSet stale_arbiters = {};  ///< An arbiter that has not shown the object, or is blamed.
  ChildSet of(ChangeType type) const { return type == ChangeType::metadata ? metadata : data; }
  friend bool operator==(const Readable&, const Readable&) = default;
};

/// The syncs of one inode. failed_sync.h describes those that fail without a quorum.
struct SyncState {
  Mutex turn;     ///< Held by an fsync from its start until its failures are recorded.
  Mutex blaming;  ///< Held by blame_unless_last(), so that each call sees the blame of the others.
  /// The children that were down during the last sync, and the group's generation at that time. See
  /// Group::complete_sync().
  ChildSet absent;
  std::uint32_t absent_in = 0;
};

/// Replicate's slot in an inode.
struct InodeState final : Slot {
  Readable readable;
  /// The group's generation when `readable` was cached; 0 if invalid.
  std::uint32_t generation = 0;
  Nanos known_until = never;  ///< The expiry, if only one child was asked.
  Nanos checked_at{0};        ///< When the children last confirmed `readable`.
  Nanos settles_after{0};     ///< Replicate::settle_data() has failed, and pauses until then.
  bool is_doubted = false;    ///< Something has put the last assessment in doubt.
  Nanos posix_locked_at{0};   ///< When a granted POSIX lock last did so.
  /// Set by replica.split-brain-choice: the child to read from despite a split brain.
  std::optional<std::size_t> choice;
  Nanos choice_ends{0};
  /// For a directory whose replicas keep blaming each other because of names in split brain: the
  /// group's generation in which heal gave every replica all other names.
  std::uint32_t merged_in = 0;
  /// With a thin arbiter: the child that alone still has this unlinked file, or none. It is a
  /// quorum for the file, because the other child can never have it again.
  ChildSet sole_holder;
  bool waits_for_heal = false;  ///< In the queue of background heals.
  bool is_split_brain = false;  ///< The result of the last background heal.

  LockState& lock_state(ChangeType type) {
    auto& slot = lock_states_[static_cast<std::size_t>(type)];
    if (!slot) slot = std::make_unique<LockState>();
    return *slot;
  }
  LockState* find_lock_state(ChangeType type) {
    return lock_states_[static_cast<std::size_t>(type)].get();
  }
  SyncState& syncs() {
    if (!syncs_) syncs_ = std::make_unique<SyncState>();
    return *syncs_;
  }
  SyncState* find_syncs() { return syncs_.get(); }

 private:
  std::unique_ptr<SyncState> syncs_;
  std::array<std::unique_ptr<LockState>, 3> lock_states_;
};

}  // namespace ashlar::replicate
