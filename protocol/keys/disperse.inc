// The xattrs of cluster/disperse, and the extensions for atomic writes and for the durability of
// fragments. GlusterFS's bricks ignore the extensions (docs/internals/erasure-coding.md).

/// GlusterFS's xattrs: the parameters of the code, the file's size, and two pairs of big-endian
/// counters, each for data (or entries) and for metadata.
ASHLAR_KEY(disperse_keys, config, "trusted.ec.config", bytes, stored, neutral)
ASHLAR_KEY(disperse_keys, size, "trusted.ec.size", bytes, stored, neutral)
ASHLAR_KEY(disperse_keys, version, "trusted.ec.version", bytes, stored, neutral)
ASHLAR_KEY(disperse_keys, dirty, "trusted.ec.dirty", bytes, stored, neutral)

/// In an XATTROP: asks whether the brick supports atomic writes. Such a brick replies with the
/// value 1. It writes the data, increments the version and sets the size in one step, and can undo
/// its last write.
ASHLAR_KEY(disperse_keys, atomic_writes, "ashlar.whole-writes", number, both, read_only)
/// In that reply: the bit set of the bricks that were sent the last change, if that change produced
/// the current version.
ASHLAR_KEY(disperse_keys, last_targets, "ashlar.last-write-targets", number, both, neutral)
/// In an atomic write: the increment of the data version, the file's size after the write, and the
/// bit set of the bricks that are sent it. An XATTROP that increments the version has the bit set
/// too.
ASHLAR_KEY(disperse_keys, write_step, "ashlar.write-step", number, request, writes)
ASHLAR_KEY(disperse_keys, write_size, "ashlar.write-size", number, request, writes)
ASHLAR_KEY(disperse_keys, write_targets, "ashlar.write-targets", number, request, writes)
/// In an XATTROP: the last change is on enough bricks, so the brick may discard its undo record.
ASHLAR_KEY(disperse_keys, writes_committed, "ashlar.writes-settled", flag, request, writes)
/// A SETXATTR of this name undoes the last change, if that change produced the given version.
ASHLAR_KEY(disperse_keys, undo_last_write, "trusted.ec.take-back", bytes, virtual_xattr, writes)

// Durability of fragments. Values are those of protocol/sync_mark.h.

/// The xattr with the fragment's SyncMark. It differs between bricks, and listings leave it out.
ASHLAR_KEY(disperse_keys, sync_mark, "trusted.ec.synced", bytes, stored, neutral)
/// For a regular file, the reply with `atomic_writes` also has `sync_mark` and these: the SyncPoint
/// to which the undo log leads, the fragment's length, and the brick's time in seconds since 1970.
ASHLAR_KEY(disperse_keys, undo_base, "ashlar.undo-base", bytes, reply, neutral)
ASHLAR_KEY(disperse_keys, fragment_length, "ashlar.fragment-length", number, reply, neutral)
/// In the xdata of an atomic write: the SyncPoint to which the brick must be able to roll back.
ASHLAR_KEY(disperse_keys, write_base, "ashlar.write-base", bytes, request, writes)
/// Requests in the xdata of an FXATTROP, each with a SyncPoint. `mark_synced`: an fsync has
/// succeeded in this state (empty: take that back). `mark_failed`: the fragment may be wrong, but
/// can return to this state (empty: to none). `mark_unreadable`: a read has failed in this state.
/// `roll_back`: return to this state, and take the data version `new_version`.
ASHLAR_KEY(disperse_keys, mark_synced, "ashlar.mark-synced", bytes, request, writes)
ASHLAR_KEY(disperse_keys, mark_failed, "ashlar.mark-failed", bytes, request, writes)
ASHLAR_KEY(disperse_keys, mark_unreadable, "ashlar.mark-unreadable", bytes, request, writes)
ASHLAR_KEY(disperse_keys, roll_back, "ashlar.roll-back", bytes, request, writes)
ASHLAR_KEY(disperse_keys, new_version, "ashlar.new-version", number, request, writes)
/// Also such a request, with any value: heal has repaired what could not be read.
ASHLAR_KEY(disperse_keys, mark_readable, "ashlar.mark-readable", any, request, writes)
/// In the xdata of an xattrop: heal has rebuilt and synced the fragment, so its SyncMark is
/// removed.
ASHLAR_KEY(disperse_keys, rebuilt, "ashlar.rebuilt", flag, request, writes)

/// In the xdata of an error, inside cluster/disperse only: the bricks that answered do not agree on
/// a result yet, so the operation is retried.
ASHLAR_KEY(disperse_keys, undecided_key, "ashlar.undecided", flag, process, neutral)

// How a brick reports that a checkpoint has made a fragment durable.

/// In the reply with `atomic_writes`: the fragment has no undo log, and has not changed since the
/// brick's last checkpoint began. The value is the time of that checkpoint as the brick has stored
/// it, in seconds since 1970, or 0 if the brick cannot vouch for one.
ASHLAR_KEY(disperse_keys, checkpointed_at, "ashlar.checkpointed-at", number, reply, neutral)

/// In the reply, beside `sync_mark`: the WriteState. The reply to an atomic write has it too,
/// unless it is `fresh`.
ASHLAR_KEY(disperse_keys, write_state, "ashlar.write-state", number, reply, neutral)
/// In an atomic write, with the value 1: the brick refuses the write unless the earlier writes
/// since the base are `fresh`. The error then has this key too.
ASHLAR_KEY(disperse_keys, only_if_fresh, "ashlar.only-if-fresh", flag, both, neutral)
/// In the reply, with the value 1: the brick may have lost even changes that it had synced.
ASHLAR_KEY(disperse_keys, unknown_losses, "ashlar.unknown-losses", flag, reply, neutral)

// How a client of cluster/disperse records which bricks take no part in a change, so that a later
// recovery need not wait for those that are down. See docs/internals/erasure-coding.md.

/// In an atomic write, an XATTROP that changes the version, and beside `mark_synced`: the bit set
/// of the bricks that take no part. The client promises to acknowledge the request only if all
/// other bricks have carried it out, or else after it has sent this key again with a larger set.
///
/// In any other XATTROP: the last change is final although these bricks may lack it. The value 0
/// says that heal has brought all bricks up to date.
ASHLAR_KEY(disperse_keys, left_behind, "ashlar.left-behind", number, request, writes)

/// The xattr with the bricks that the last change of the metadata version has left behind, as a
/// big-endian number. It differs between bricks, and listings leave it out.
ASHLAR_KEY(disperse_keys, left_behind_xattr, "trusted.ec.left-behind", bytes, stored, neutral)

// Group commit: one write with several ranges (protocol/disperse/write_ranges.h).

/// In the reply to disperse_keys::atomic_writes, with the value 1: the brick accepts `list`.
ASHLAR_KEY(write_ranges, supported, "ashlar.has-write-ranges", flag, reply, neutral)
/// In the reply to a write with keys::write_is_append, with the value 1: the brick also accepts
/// `list` in a write that is not atomic, and the disk is fast enough to get the ranges one by one.
ASHLAR_KEY(write_ranges, invited, "ashlar.invites-write-ranges", flag, reply, neutral)
/// In a write: the encoded ranges. The payload has their bytes one after another, and the offset of
/// the request is that of the first range. Unless the write is atomic, the ranges must lie within
/// the file, and a short count tells how far the brick has come.
ASHLAR_KEY(write_ranges, list, "ashlar.write-ranges", bytes, request, writes)
/// In the error of an atomic write, with the value 1: the brick has written some of the data and
/// could not restore the old bytes, so the fragment does not match its version.
ASHLAR_KEY(write_ranges, not_restored, "ashlar.not-restored", flag, reply, neutral)

// How glusterd binds the directory of a dispersed brick to its position in the set.

/// The position in decimal, from 1. It is on .glusterfs, because heal copies the root's xattrs.
ASHLAR_NAME(brick_position, xattr, "trusted.ashlar.fragment", text, stored, neutral)
