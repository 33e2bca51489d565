// What cluster/disperse keeps on bricks, and what it and our own bricks tell each other beyond
// GlusterFS's protocol; peers that do not know that pass it by. source  `spec/cluster.md` §4.3
#pragma once

#include "core/keys.h"

namespace ashlar::disperse_keys {

/// Xattrs: the code; the file's size; counters of data (or names) and of attributes, big-endian.
inline constexpr KeyName config{"trusted.ec.config"};
inline constexpr KeyName size{"trusted.ec.size"};
inline constexpr KeyName version{"trusted.ec.version"};
inline constexpr KeyName dirty{"trusted.ec.dirty"};

/// In the xdata of an xattrop, and with the value 1 in the reply of a brick that has whole writes: it
/// writes, counts the version up and sets the size in one step, and can take its last write back.
inline constexpr KeyName atomic_writes{"ashlar.whole-writes"};
/// In that reply too: the bricks (a set of bits) that were sent the last change, if that led to the
/// version of today.
inline constexpr KeyName last_targets{"ashlar.last-write-targets"};
/// In the xdata of such a write: what is added to the data version, and the size of the file after
/// it; and of an xattrop too that counts the version up: who else gets it.
inline constexpr KeyName write_step{"ashlar.write-step"};
inline constexpr KeyName write_size{"ashlar.write-size"};
inline constexpr KeyName write_targets{"ashlar.write-targets"};
/// In the xdata of an xattrop: the last change is on enough bricks, and is never taken back.
inline constexpr KeyName writes_committed{"ashlar.writes-settled"};
/// A SETXATTR of this name takes the last change back, if it led to this version.
inline constexpr KeyName undo_last_write{"trusted.ec.take-back"};

// Durability of fragments. Values are those of protocol/sync_mark.h.

/// The xattr with the fragment's SyncMark. It differs between bricks, and listings leave it out.
inline constexpr KeyName sync_mark{"trusted.ec.synced"};
/// For a regular file, the reply with `atomic_writes` also has `sync_mark` and these: the SyncPoint to
/// which the undo log leads, the fragment's length, and the brick's time in seconds since 1970.
inline constexpr KeyName undo_base{"ashlar.undo-base"};
inline constexpr KeyName fragment_length{"ashlar.fragment-length"};
inline constexpr KeyName brick_time{"ashlar.brick-time"};
/// In the xdata of a whole write: the SyncPoint to which the brick must be able to roll back.
inline constexpr KeyName write_base{"ashlar.write-base"};
/// Requests in the xdata of an FXATTROP, each with a SyncPoint. `mark_synced`: an fsync has succeeded
/// in this state. `mark_failed`: the fragment may be wrong, but can return to this state (an empty
/// value: to none). `mark_unreadable`: a read has failed in this state. `roll_back`: return to this
/// state, and take the data version `new_version`.
inline constexpr KeyName mark_synced{"ashlar.mark-synced"};
inline constexpr KeyName mark_failed{"ashlar.mark-failed"};
inline constexpr KeyName mark_unreadable{"ashlar.mark-unreadable"};
inline constexpr KeyName roll_back{"ashlar.roll-back"};
inline constexpr KeyName new_version{"ashlar.new-version"};
/// Also such a request, with any value: heal has repaired what could not be read.
inline constexpr KeyName mark_readable{"ashlar.mark-readable"};
/// In the xdata of an xattrop: heal has rebuilt and synced the fragment, so its SyncMark is removed.
inline constexpr KeyName rebuilt{"ashlar.rebuilt"};

/// In the xdata of an error, inside cluster/disperse only: the bricks that answered do not agree on
/// a result yet, so the operation is retried.
inline constexpr KeyName undecided_key{"ashlar.undecided"};

}  // namespace ashlar::disperse_keys
