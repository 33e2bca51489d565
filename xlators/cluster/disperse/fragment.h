// The durability state of one brick's fragment.
#pragma once

#include "core/dict.h"
#include "protocol/disperse/write_state.h"
#include "protocol/sync_mark.h"
#include "xlators/cluster/common/child_set.h"

namespace ashlar::disperse {

/// The condition of one brick's fragment, as the brick reports it with a lock. GlusterFS bricks
/// report none of this, and their fragments count as sound.
struct Fragment {
  /// `claimed` is what the version and size xattrs say.
  static Fragment read(const Dict& xdata, const SyncPoint& claimed);

  /// The content is what the version says.
  bool is_sound() const { return !is_short && !is_suspect && !has_failed; }
  /// A loss of unsynced writes explains the damage, and the brick can undo those writes.
  bool has_way_back() const { return base && (is_suspect || has_failed); }
  /// The content has not been at risk in any loss that other bricks may have shared.
  bool is_unharmed() const {
    return is_sound() && (!is_unverified || (writes && writes != WriteState::barely_checkpointed));
  }
  bool has_cached_writes() const { return writes && is_in_cache(*writes); }

  bool has_unknown_losses = false;  ///< The brick may lack even what it had synced.
  bool is_unverified = false;       ///< The brick is unverified.
  std::uint64_t length = 0;
  bool is_short = false, is_long = false;
  bool is_suspect = false;  ///< It had unsynced writes when the brick lost changes.
  bool has_failed = false, is_unreadable = false;
  bool has_undo_log = false;         ///< The brick keeps an undo log, needed or not.
  bool is_rolled_back = false;       ///< `durable` has the same content as `base`.
  bool is_checkpointed = false;      ///< It is on the disk, although its mark does not say so.
  std::optional<SyncPoint> durable;  ///< The content is on the disk in this state.
  std::optional<SyncPoint> base;     ///< The brick can roll back to this state.
  std::optional<WriteState> writes;  ///< Of those after the last sync; empty if there are none.
  std::uint64_t last_synced_version = 0;  ///< Even if the fragment has been damaged since.
  /// The bricks that took no part in the last write or sync, if the client has recorded them.
  std::optional<cluster::ChildSet> left_behind;
};

}  // namespace ashlar::disperse
