// Decides what has become of the writes to a fragment that no client has synced. See
// docs/internals/erasure-coding.md.
#pragma once

#include <cstdint>

#include "protocol/keys.h"
#include "protocol/recovery/write_epochs.h"
#include "protocol/sync_mark.h"

namespace ashlar {

/// A brick reads this much of a copied range for the checksum in the fragment's mark. The client
/// syncs a larger copy, so that no rollback discards either kind when its fragments are whole.
inline constexpr std::uint64_t checksummed_copy_bytes_max = 1 << 20;

/// Bricks send these numbers to clients.
enum class WriteState : std::uint8_t {
  fresh = 0,         ///< They are in the cache, and no checkpoint has begun since the first.
  cached = 1,        ///< At least the last one is only in the cache.
  checkpointed = 2,  ///< They are on the disk.
  /// They are on the disk, but only since the last checkpoint before a loss, or without any
  /// checkpoint. Other bricks may have lost them in the same event.
  barely_checkpointed = 3,
  unknown = 4,  ///< The brick may have lost something, but has no record of what.
  lost = 5,     ///< They were in the cache when the brick lost it. The disk may have any of them.
};

inline bool is_in_cache(WriteState state) {
  return state == WriteState::fresh || state == WriteState::cached;
}
inline bool is_on_disk(WriteState state) {
  return state == WriteState::checkpointed || state == WriteState::barely_checkpointed;
}

/// Judges a mark as release 0.4.0 would, after a loss of which the brick knows only the time.
inline WriteState write_state_by_times(const SyncMark& mark, const WriteEpochs::TimedLoss& loss) {
  if (loss.token != 0 && mark.token == loss.token) return WriteState::checkpointed;
  const bool is_recent = loss.since_s != 0 && mark.last_write_s >= loss.since_s;
  return is_recent ? WriteState::lost : WriteState::unknown;
}

/// `epochs` are those of the brick that has the mark.
inline WriteState write_state(const SyncMark& mark, const WriteEpochs& epochs) {
  if (!mark.stamp) {
    // The brick has synced its file system before it began to count epochs.
    if (mark.last_write_s == 0 || epochs.knows_all_losses()) return WriteState::checkpointed;
    return write_state_by_times(mark, epochs.timed_loss);
  }
  const std::uint64_t epoch = mark.stamp->generation == epochs.generation ? mark.stamp->epoch : 0;
  // An earlier release has served the brick since this write, and has recorded a loss.
  if (epoch == 0 && epochs.timed_loss.since_s != 0)
    return write_state_by_times(mark, epochs.timed_loss);
  if (epoch == epochs.current && !mark.stamp->has_earlier_writes) return WriteState::fresh;
  if (epoch >= epochs.first_unsynced) return WriteState::cached;
  for (const WriteEpochs::Range& range : epochs.lost) {
    if (range.begin <= epoch && epoch < range.end)
      return mark.is_intact ? WriteState::barely_checkpointed : WriteState::lost;
    if (epoch != 0 && epoch + 1 == range.begin) return WriteState::barely_checkpointed;
  }
  return epoch < epochs.first_known ? WriteState::unknown : WriteState::checkpointed;
}

/// An undo log that leads to the mark's base shows that a writer was interrupted while it replaced
/// synced bytes. A comparison cannot prove those bytes right, so a brick that does not know its
/// losses must not vouch for them.
inline WriteState with_undo_log(WriteState state, const SyncMark& mark,
                                const std::optional<SyncPoint>& logged) {
  return state == WriteState::unknown && logged && logged == mark.base ? WriteState::lost : state;
}

namespace disperse_keys {

/// The value of `atomic_writes` in a request.
inline constexpr std::int64_t reads_write_state = 2;
/// Set in `last_targets` if the change came with the promise of `left_behind`.
inline constexpr std::uint64_t needs_all_targets = std::uint64_t{1} << 32;

}  // namespace disperse_keys
}  // namespace ashlar
