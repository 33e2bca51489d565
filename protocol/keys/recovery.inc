// The keys of self-heal, and of the recovery from a crash or a failed disk.

// --- Unverified bricks (protocol/recovery/requests.h) --------------------------------------------

/// In the xdata of a LOOKUP, XATTROP or FXATTROP, with any value: asks whether the brick is
/// unverified. An unverified brick sets the key in the xdata of its reply, and of an error, to the
/// time of its last checkpoint in seconds since 1970. Changes after that time may be missing or
/// partly present on it, whatever their xattrs say. Other bricks leave the key out.
ASHLAR_KEY(recovery_keys, unverified_since, "ashlar.unverified-since", number, both, read_only)

/// GETXATTR of `unverified_since` on the brick's root fails with nodata on a verified brick. An
/// unverified brick returns that key and these two: the seconds since the checkpoint by its own
/// clock, and a number that changes whenever the brick finds that it may have lost more. The
/// token is never 0, survives restarts, and accompanies `unverified_since` in every reply.
ASHLAR_KEY(recovery_keys, age, "ashlar.unverified-age", number, both, neutral)
ASHLAR_KEY(recovery_keys, token, "ashlar.unverified-token", number, both, read_only)

/// GETXATTR on the root, for the self-heal daemon: the gfids, 16 bytes each, of the objects that
/// changed on this brick after the checkpoint that `since` and `age` in the xdata describe. The
/// reply has `cursor` when there are more; the next request passes it in its xdata.
ASHLAR_KEY(recovery_keys, changed_objects, "ashlar.changed-objects", bytes, virtual_xattr, neutral)
ASHLAR_KEY(recovery_keys, since, "ashlar.changed-since", number, request, neutral)
ASHLAR_KEY(recovery_keys, cursor, "ashlar.changed-cursor", number, both, neutral)

/// SETXATTR on the root, for the self-heal daemon. `checkpoint` makes the brick sync its file
/// system. `verified`, with `token` as its value, ends the unverified state; it fails with again
/// when the token is out of date.
ASHLAR_KEY(recovery_keys, checkpoint, "ashlar.checkpoint", any, virtual_xattr, writes)
ASHLAR_KEY(recovery_keys, verified, "ashlar.verified", number, virtual_xattr, writes)

/// A brick syncs an object before it answers an XATTROP that begins to blame a replica for it. With
/// this key in the xdata it does not, because the caller makes the blame durable in another way.
ASHLAR_KEY(recovery_keys, skip_sync, "ashlar.skip-blame-sync", flag, request, read_only)

/// In the xdata of an error of FSYNC: the brick has synced the file, but had lost earlier changes
/// of this client. protocol/client reports a crash, and storage/posix a failed write-back. A
/// translator that has discarded acknowledged writes sets it in the error that reports them.
ASHLAR_KEY(recovery_keys, earlier_loss, "ashlar.earlier-loss", flag, reply, neutral)

/// A virtual xattr of any object. Its text stays the same for as long as every acknowledged write
/// is in the page cache or on the disk. It survives a crash of the brick process and an orderly
/// reboot, and changes when the host or the file system goes down under a running brick.
ASHLAR_KEY(cache_epoch_keys, epoch, "glusterfs.ashlar.cache-epoch", text, virtual_xattr, neutral)

/// The xattr of the brick's .glusterfs directory that stores the epoch.
ASHLAR_NAME(cache_epoch_keys, epoch_xattr, "trusted.ashlar.cache-epoch", text, stored, neutral)

/// In `trim_recent_ipc`: the daemon's time in seconds since 1970, against which a brick checks its
/// own.
ASHLAR_KEY(recovery_keys, daemon_time, "ashlar.daemon-time", number, request, neutral)

/// Beside `checkpoint`, whose value must then be the brick's token: the cursor before which all
/// objects are compared, and the estimated time for the rest. The brick stores both, and returns
/// the first beside `token`.
ASHLAR_KEY(recovery_keys, compared, "ashlar.compared-up-to", number, both, writes)
ASHLAR_KEY(recovery_keys, seconds_left, "ashlar.comparison-seconds-left", number, request, writes)

/// In `set_epochs_ipc`: the encoded WriteEpochs.
ASHLAR_KEY(recovery_keys, epochs, "ashlar.changed-since", text, process, neutral)
/// In that request, if the recovery record is stored.
ASHLAR_KEY(recovery_keys, is_stored, "ashlar.checkpoint", flag, process, neutral)

/// On the file of the RecoveryRecord, and in place of its content while that cannot be written.
ASHLAR_NAME(recovery_keys, record_xattr, "trusted.ashlar.recovery", text, stored, neutral)

// --- Checkpoints for clients (protocol/recovery/checkpoints.h) -----------------------------------

/// A time of the brick's monotonic clock, in nanoseconds. In the reply to a change: a time by which
/// the brick has made it. In a notice: the time at which a checkpoint began.
ASHLAR_KEY(checkpoints, time, "ashlar.clock", number, reply, neutral)
/// In a notice: that checkpoint has failed.
ASHLAR_KEY(checkpoints, has_failed, "ashlar.checkpoint-failed", flag, reply, neutral)

// --- Bricks that have gone back in time (protocol/recovery/requests.h) ---------------------------

/// In both requests: a text without spaces that names the volume, this brick and its peer.
ASHLAR_KEY(peer_counts, pair, "ashlar.count-pair", text, request, neutral)
/// In both requests, with any value: the brick raises its count although it has not restarted.
ASHLAR_KEY(peer_counts, renew, "ashlar.count-renew", any, request, writes)
/// As `renew`, but the brick raises its count only within the range that it has reserved on disk.
ASHLAR_KEY(peer_counts, step, "ashlar.count-step", any, request, writes)
/// The brick's count for this peer, which is no higher than that on its disk. It is absent if no
/// count can contradict the brick, because the brick is new or knows that it has been reverted.
ASHLAR_KEY(peer_counts, own, "ashlar.count-own", number, both, writes)
/// The highest count of the peer that the brick has received.
ASHLAR_KEY(peer_counts, seen, "ashlar.count-seen", number, both, writes)
/// In a reply, with any value: the next `update_ipc` raises the brick's count.
ASHLAR_KEY(peer_counts, is_due, "ashlar.count-due", any, reply, neutral)
/// The encoded Survivals: a peer's in `update_ipc` and `absence_ipc`, and the brick's own in the
/// replies. Beside `unverified_since`, they are those that the brick has stored.
ASHLAR_KEY(recovery_keys, survivals, "ashlar.survivals", number, both, writes)

// --- Failed write-backs (protocol/cluster/lost_writes.h) -----------------------------------------

/// While a copy is damaged, its brick sets this key to the LossId in the replies to READ, SEEK,
/// RCHECKSUM, STAT, FSTAT and FSYNC, and in the entries of READDIRP. A LOOKUP must ask for it.
ASHLAR_KEY(lost_writes, loss_key, "ashlar.lost-writes", number, both, read_only)
/// In an FSYNC: heal has rewritten the copy from intact ones. The value lists the losses that heal
/// knew of when it began. The request fails if the copy has had another loss since.
ASHLAR_KEY(lost_writes, repaired_key, "ashlar.lost-writes.repaired", text, request, writes)
/// In an FSYNC: no intact copy is left, so the loss is final and this copy is the file from now on.
ASHLAR_KEY(lost_writes, accepted_key, "ashlar.lost-writes.accepted", flag, request, writes)
/// In an error of FSYNC: the loss is final, so the success of other bricks must not hide it.
ASHLAR_KEY(lost_writes, final_key, "ashlar.lost-writes.final", flag, reply, neutral)
/// In an FSYNC: a number that the client keeps until it gets an error that has this key. While the
/// number stays the same, the brick repeats its last error, because the reply was lost.
ASHLAR_KEY(lost_writes, receipt_key, "ashlar.lost-writes.receipt", number, both, neutral)
/// In the error of a query: this brick has lost the writes, but no client has used its copy in
/// place of an intact one.
ASHLAR_KEY(lost_writes, local_key, "ashlar.lost-writes.local", flag, reply, neutral)

/// The gfid, in all IPC requests.
ASHLAR_KEY(lost_writes, file_key, "ashlar.lost-writes.file", gfid, request, neutral)

// The key with which a client tells a restarted brick of its earlier writes. See
// docs/internals/write-back-errors.md.

/// In an FSYNC or a query: the age in seconds of the client's oldest unsynced change of the file,
/// if it was made on an earlier connection. The brick reports any failed write-back since then.
ASHLAR_KEY(lost_writes, unsynced_age_key, "ashlar.lost-writes.unsynced-age", number, request,
           neutral)

/// In an FSYNCDIR and in its reply. A brick confirms with it that all its earlier changes of names
/// and attributes are durable, and that it has lost none. A set confirms it if all its bricks have.
ASHLAR_KEY(whole_commit, key, "ashlar.whole-commit", flag, both, neutral)

/// A late mark: an XATTROP with this key and no counters marks the metadata of a replica or a
/// fragment.
ASHLAR_KEY(late_mark, key, "ashlar.late-mark", flag, request, writes)

// --- Self-heal (protocol/heal.h) -----------------------------------------------------------------

/// Virtual xattrs of a self-heal daemon: start an index heal, start a full heal, list the crawls.
ASHLAR_NAME(heal_names, of_daemon, "ashlar.heal.", any, process, neutral)
ASHLAR_NAME(heal_names, launch_index, "ashlar.heal.launch-index", any, process, neutral)
ASHLAR_NAME(heal_names, launch_full, "ashlar.heal.launch-full", any, process, neutral)
ASHLAR_NAME(heal_names, crawls, "ashlar.heal.crawls", text, process, neutral)

/// Asks an RCHECKSUM for one checksum per chunk of `piece_bytes`, so that heal copies only the
/// chunks that differ. The request holds a random key of `key_bytes`, so that a user cannot
/// construct two chunks with the same checksum. The reply holds `sum_bytes` for each chunk: its
/// Poly1305 tag, or zeros for a chunk of zeros. The usual checksums are then left out.
ASHLAR_KEY(checksum_keys, pieces, "ashlar.checksums", bytes, both, neutral)

// GlusterFS's keys with which replicate and self-heal update and read the indices of
// features/index.

/// In an XATTROP on a directory: add a name that is about to change to the index; remove a name
/// that has changed on all replicas; remove all names of the directory.
ASHLAR_KEY(index_keys, entry_create, "glusterfs.xattrop-entry-create", text, request, writes)
ASHLAR_KEY(index_keys, entry_delete, "glusterfs.xattrop-entry-delete", text, request, writes)
ASHLAR_KEY(index_keys, purge, "glusterfs.xattrop-purge-index", flag, request, writes)

/// Virtual xattrs of the root. Each holds the gfid of an index directory: objects with pending
/// heal, dirty objects, and directories with changed names.
ASHLAR_KEY(index_keys, pending_list, "glusterfs.xattrop_index_gfid", gfid, virtual_xattr, neutral)
ASHLAR_KEY(index_keys, dirty_list, "glusterfs.xattrop_dirty_gfid", gfid, virtual_xattr, neutral)
ASHLAR_KEY(index_keys, changes_list, "glusterfs.xattrop_entry_changes_gfid", gfid, virtual_xattr,
           neutral)

/// In a LOOKUP of an index directory, and in its reply: the file type.
ASHLAR_KEY(index_keys, type_request, "glusterfs.index-ia-type-get-req", flag, request, neutral)
ASHLAR_KEY(index_keys, type_answer, "glusterfs.index-ia-type-get-rsp", number, reply, neutral)

/// The virtual xattr of a self-heal daemon's root. Its reply has one key for each field.
ASHLAR_NAME(heal_names, progress, "ashlar.heal.progress", any, process, neutral)

// The heal stamp of a brick: a text that changes whenever heal has created an object on the brick.
//
// The heal of a directory removes the directory from the heal indices and adds the children that it
// has created. A reader that lists the indices and then examines their entries can miss both. Its
// result therefore shows that a brick is complete only if the stamp has not changed meanwhile.

/// A GETXATTR of this name returns the stamp. The brick's index directory has it as an xattr.
ASHLAR_KEY(heal_stamp, key, "trusted.ashlar.heal-stamp", text, stored, neutral)

/// In `set_aside_ipc`: the directory and the name of the object.
ASHLAR_KEY(strays, parent_key, "ashlar.stray.parent", gfid, request, writes)
ASHLAR_KEY(strays, name_key, "ashlar.stray.name", bytes, request, writes)
/// Optional: the gfid that the name has on other bricks. If the object is that file and has only
/// lost its xattrs, the brick also removes its handle.
ASHLAR_KEY(strays, gfid_key, "ashlar.stray.gfid", gfid, request, writes)

// --- Block checksums (protocol/bitrot.h) ---------------------------------------------------------

/// Identifies the latest scrub that has begun or continued since the brick started; 0 if none has.
ASHLAR_KEY(bitrot, scrub_key, "ashlar.scrub", number, reply, neutral)
/// In a Request or its reply: the encoded Damage, and the file that is meant.
ASHLAR_KEY(bitrot, damage_key, "ashlar.damage", text, reply, neutral)
ASHLAR_KEY(bitrot, gfid_key, "ashlar.damaged-gfid", gfid, request, writes)
/// In the reply to a READ: the blocks that may be corrupt, as "FIRST END" on each line. The reader
/// compares them with the other bricks. In the reply to Request::list_damage: an encoded Damage
/// with the blocks and files that the self-heal daemon is to compare. In a LOOKUP: leave out
/// the content unless the file's checksums are confirmed.
ASHLAR_KEY(bitrot, unconfirmed_key, "ashlar.unconfirmed", text, both, neutral)
/// In Request::confirm: a block number, and checksums as big-endian numbers of 4 bytes.
ASHLAR_KEY(bitrot, first_key, "ashlar.confirmed-from", number, request, writes)
ASHLAR_KEY(bitrot, sums_key, "ashlar.confirmed-sums", bytes, request, writes)

// --- Two replicas: the thin arbiter and the lead -------------------------------------------------

/// In `ipc`: 1 if the client is connected to the thin arbiter, and otherwise 0.
ASHLAR_KEY(thin_arbiter_report, is_reached, "ashlar.thin-arbiter.reached", number, request, neutral)

/// In a request for a hold: the client needs the brick alone, which then takes the lead if it can.
ASHLAR_KEY(lead, is_needed, "ashlar.lead.needed", flag, request, neutral)
/// Identifies one uninterrupted period in which the brick leads.
ASHLAR_KEY(lead, term, "ashlar.lead.term", number, reply, neutral)
/// In the reply to that request: only holds keep the partner waiting.
ASHLAR_KEY(lead, is_awaited, "ashlar.lead.awaited", flag, reply, neutral)

/// This key and the next six are the state of a brick. Each flag is either 1 or absent.
/// The brick follows these rules. Beside a partner that does not, it serves any client alone.
ASHLAR_KEY(lead, is_paired, "ashlar.lead.paired", flag, reply, neutral)
/// The brick serves only the clients that also reach its partner.
ASHLAR_KEY(lead, is_waiting, "ashlar.lead.waiting", flag, reply, neutral)
/// The brick leads, or has lost its lead to a partner that was forced to take it.
ASHLAR_KEY(lead, has_led, "ashlar.lead.has-led", flag, reply, neutral)
/// An administrator has made the brick lead, and has accepted the loss of changes.
ASHLAR_KEY(lead, is_forced, "ashlar.lead.forced", flag, reply, neutral)
/// The witness of the term could not have voted when the brick last asked it.
ASHLAR_KEY(lead, lacks_witness, "ashlar.lead.lacks-witness", flag, reply, neutral)
/// The partner runs a release that does not follow these rules.
ASHLAR_KEY(lead, has_older_partner, "ashlar.lead.older-partner", flag, reply, neutral)
/// The seconds since the brick started or last heard from its partner; absent without a partner.
ASHLAR_KEY(lead, silence, "ashlar.lead.silence", number, reply, neutral)

// What the two bricks of a replica 2 set send to each other. See docs/internals/two-replicas.md.

/// In the requests and replies of the relay program: the encoded message.
ASHLAR_KEY(lead, message, "ashlar.lead.message", bytes, both, writes)
