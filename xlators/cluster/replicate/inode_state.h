#pragma once

#include <array>
#include <memory>
#include <optional>

#include "core/slots.h"
#include "xlators/cluster/replicate/transaction/held_lock.h"

namespace ashlar::replicate {

/// How the changes of one type to one inode share tenures.
struct LockState : EagerLockEntry<HeldLock> {
  LocalOrder order;
  std::size_t single_count = 0;  ///< Tenures of single changes that have not ended.
  Nanos last_acquired{0};
  Nanos eager_after{0};  ///< Others want the lock too: not before then.
  Nanos backoff{0};      ///< How long to hold back the next time.
};

/// Which children are good, by what they said of each other. source  `spec/cluster.md` §3.5
struct Readable {
  ChildSet data, metadata;
  /// An unverified brick answered, and may have to be blamed before the next change.
  bool has_unverified = false;
  ChildSet of(ChangeType type) const { return type == ChangeType::metadata ? metadata : data; }
  friend bool operator==(const Readable&, const Readable&) = default;
};

/// The syncs of one inode that failed without a quorum, see failed_sync.h.
struct SyncState {
  Mutex turn;  ///< Held by an fsync from its start until its failures are recorded.
  std::uint32_t error_count = 0;
  Error last_error;
  bool is_reported = true;  ///< Some fd has reported `last_error`.
};

/// What is kept with an inode.
struct InodeState final : Slot {
  Readable readable;
  std::uint32_t generation = 0;  ///< Of Group when `readable` was learned; 0: never, or void.
  Nanos known_until = never;     ///< What one child told is not believed for long.
  /// Set by replica.split-brain-choice: where to read from although nobody knows who is right.
  std::optional<std::size_t> choice;
  Nanos choice_ends{0};
  /// Of a directory whose copies keep blaming each other because of names in split brain: the generation of Group in which
  /// heal gave every copy all other names.
  std::uint32_t merged_in = 0;
  ChildSet missed_changes;      ///< See ChildGroup::missed_changes().
  bool waits_for_heal = false;  ///< In the queue of background heals.
  bool is_split_brain = false;  ///< As the last of these found.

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
