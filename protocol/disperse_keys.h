// The xattrs of cluster/disperse, and the extensions for atomic writes and for the durability of
// fragments. GlusterFS's bricks ignore the extensions (docs/internals/erasure-coding.md).
#pragma once

#include "core/keys.h"

namespace ashlar::disperse_keys {

/// GlusterFS's xattrs: the parameters of the code, the file's size, and two pairs of big-endian
/// counters, each for data (or entries) and for metadata.
inline constexpr KeyName config{"trusted.ec.config"};
inline constexpr KeyName size{"trusted.ec.size"};
inline constexpr KeyName version{"trusted.ec.version"};
inline constexpr KeyName dirty{"trusted.ec.dirty"};

/// In an XATTROP: asks whether the brick supports atomic writes. Such a brick replies with the
/// value 1. It writes the data, increments the version and sets the size in one step, and can undo
/// its last write.
inline constexpr KeyName atomic_writes{"ashlar.whole-writes"};
/// In that reply: the bit set of the bricks that were sent the last change, if that change produced
/// the current version.
inline constexpr KeyName last_targets{"ashlar.last-write-targets"};
/// In an atomic write: the increment of the data version, the file's size after the write, and the
/// bit set of the bricks that are sent it. An XATTROP that increments the version has the bit set
/// too.
inline constexpr KeyName write_step{"ashlar.write-step"};
inline constexpr KeyName write_size{"ashlar.write-size"};
inline constexpr KeyName write_targets{"ashlar.write-targets"};
/// In an XATTROP: the last change is on enough bricks, so the brick may discard its undo record.
inline constexpr KeyName writes_committed{"ashlar.writes-settled"};
/// A SETXATTR of this name undoes the last change, if that change produced the given version.
inline constexpr KeyName undo_last_write{"trusted.ec.take-back"};

// Durability of fragments. Values are those of protocol/sync_mark.h.

/// The xattr with the fragment's SyncMark. It differs between bricks, and listings leave it out.
inline constexpr KeyName sync_mark{"trusted.ec.synced"};
/// For a regular file, the reply with `atomic_writes` also has `sync_mark` and these: the SyncPoint
/// to which the undo log leads, the fragment's length, and the brick's time in seconds since 1970.
inline constexpr KeyName undo_base{"ashlar.undo-base"};
inline constexpr KeyName fragment_length{"ashlar.fragment-length"};
inline constexpr KeyName brick_time{"ashlar.brick-time"};
/// In the xdata of an atomic write: the SyncPoint to which the brick must be able to roll back.
inline constexpr KeyName write_base{"ashlar.write-base"};
/// Requests in the xdata of an FXATTROP, each with a SyncPoint. `mark_synced`: an fsync has
/// succeeded in this state (empty: take that back). `mark_failed`: the fragment may be wrong, but
/// can return to this state (empty: to none). `mark_unreadable`: a read has failed in this state.
/// `roll_back`: return to this state, and take the data version `new_version`.
inline constexpr KeyName mark_synced{"ashlar.mark-synced"};
inline constexpr KeyName mark_failed{"ashlar.mark-failed"};
inline constexpr KeyName mark_unreadable{"ashlar.mark-unreadable"};
inline constexpr KeyName roll_back{"ashlar.roll-back"};
inline constexpr KeyName new_version{"ashlar.new-version"};
/// Also such a request, with any value: heal has repaired what could not be read.
inline constexpr KeyName mark_readable{"ashlar.mark-readable"};
/// In the xdata of an xattrop: heal has rebuilt and synced the fragment, so its SyncMark is
/// removed.
inline constexpr KeyName rebuilt{"ashlar.rebuilt"};

/// In the xdata of an error, inside cluster/disperse only: the bricks that answered do not agree on
/// a result yet, so the operation is retried.
inline constexpr KeyName undecided_key{"ashlar.undecided"};

}  // namespace ashlar::disperse_keys
