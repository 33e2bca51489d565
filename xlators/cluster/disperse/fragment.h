// The durability state of one brick's fragment.
#pragma once

#include "core/dict.h"
#include "protocol/sync_mark.h"

namespace ashlar::disperse {

/// The condition of one brick's fragment, as the brick reports it with a lock. GlusterFS bricks
/// report none of this, and their fragments count as sound.
struct Fragment {
  /// `claimed` is what the version and size xattrs say.
  static Fragment read(const Dict& xdata, const SyncPoint& claimed);

  /// The content is what the version says.
  bool is_sound() const { return !is_short && !is_suspect && !has_failed; }

  bool is_unverified = false;  ///< The brick is unverified.
  std::uint64_t length = 0;
  bool is_short = false, is_long = false;
  bool is_suspect = false;  ///< It had unsynced writes when the brick lost changes.
  bool has_failed = false, is_unreadable = false;
  bool has_undo_log = false;         ///< The brick keeps an undo log, needed or not.
  bool is_rolled_back = false;       ///< `durable` has the same content as `base`.
  bool is_checkpointed = false;      ///< It is on the disk, although its mark does not say so.
  std::optional<SyncPoint> durable;  ///< The content is on the disk in this state.
  std::optional<SyncPoint> base;     ///< The brick can roll back to this state.
  /// Seconds since the first and the last write that is not known to be durable.
  std::uint64_t first_write_age_s = 0, last_write_age_s = 0;
};

}  // namespace ashlar::disperse
