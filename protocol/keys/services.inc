// The keys of quota, the change journal, the volume check, geo-replication and the S3 gateway.

// --- Quota (protocol/quota_keys.h) ---------------------------------------------------------------

/// In a request, with the value 1: another brick has accepted the change, so this brick follows it
/// even slightly beyond a limit. GlusterFS's bricks ignore keys with this prefix.
ASHLAR_KEY(quota_keys, accepted, "glusterfs.internal-ctx.quota-accepted", flag, request, neutral)
/// GlusterFS's keys. In the reply to a STATFS: the figures are those of a limit on the whole
/// volume. In the request: report the brick's disk instead.
ASHLAR_KEY(quota_keys, deem_statfs, "quota-deem-statfs", flag, reply, neutral)
ASHLAR_KEY(quota_keys, ignore_deem_statfs, "ignore-deem-statfs", flag, request, neutral)

// The keys with which a client asks a brick whether a change fits within the quotas
// (docs/internals/quota.md). GlusterFS's bricks ignore keys with the prefix glusterfs.internal-ctx.

/// In an OPEN, CREATE, WRITE, FXATTROP, FSTAT or LOOKUP, with the value 1. The reply then has the
/// bytes by which the file's usage may grow, unless no limit on bytes applies to the file.
ASHLAR_KEY(quota_keys, room, "glusterfs.internal-ctx.quota-room", flag, both, neutral)
/// In the reply to an OPEN, CREATE or WRITE with `room`: the bytes that the brick's disk can still
/// take. A translator with several children passes on the smallest number.
ASHLAR_KEY(quota_keys, disk_room, "ashlar.room", number, reply, neutral)

/// In a RENAME or LINK, with the value 1: fail with EDQUOT if a directory or a striped file would
/// come under another limit. The client then asks all bricks for `move_xattr`, and repeats the
/// request without this key if the whole object fits.
ASHLAR_KEY(quota_keys, unmeasured, "glusterfs.internal-ctx.quota-unmeasured", flag, request,
           neutral)
/// A virtual xattr of a directory: the MoveReport (protocol/quota/move.h) for a move of the object
/// `moved_object`, a gfid in the request's xdata, into that directory.
ASHLAR_KEY(quota_keys, move_xattr, "glusterfs.quota-move", text, virtual_xattr, neutral)
ASHLAR_KEY(quota_keys, moved_object, "glusterfs.internal-ctx.quota-moved-object", gfid, request,
           neutral)

// --- The change journal (protocol/journal.h) -----------------------------------------------------

/// The encoded request or reply (protocol/journal/codec.h), in the xdata.
ASHLAR_KEY(journal, message_key, "ashlar.journal", bytes, both, neutral)

// Where the change journal records that the brick's clock has been set back.

/// An xattr of the brick's directory .glusterfs. See docs/internals/change-journal.md.
ASHLAR_NAME(journal, clock_xattr, "trusted.ashlar.journal-clock", text, stored, neutral)

// --- The volume check (protocol/check/messages.h) ------------------------------------------------

/// The xdata key of the encoded request or reply.
ASHLAR_KEY(fsck, message_key, "ashlar.check.message", bytes, both, writes)

/// In the reply to a probe of the root: when the brick's process started, in nanoseconds since
/// 1970.
ASHLAR_KEY(fsck, started_key, "ashlar.check.started", number, reply, neutral)

/// A check holds an inode lock on the root in this domain, so that only one check runs at a time.
ASHLAR_NAME(fsck, lock_domain, "ashlar.check", none, domain, neutral)

/// Describes the finding for which an object was moved or copied to /lost+found.
ASHLAR_KEY(fsck, found_as_xattr, "trusted.ashlar.found-as", bytes, stored, neutral)

// --- Snapshots (protocol/snapshot.h) -------------------------------------------------------------

/// On .glusterfs: the ID of the snapshot of the last complete restore, as text.
ASHLAR_NAME(capture, restored_xattr, "trusted.ashlar.restored-from", text, stored, neutral)

// --- Geo-replication (protocol/georep.h) ---------------------------------------------------------

/// In a probe or begin: the id of the primary volume, and 1 if that volume is sharded.
ASHLAR_KEY(georep::keys, primary, "ashlar.georep.primary", gfid, request, neutral)
ASHLAR_KEY(georep::keys, sharded, "ashlar.georep.sharded", flag, request, neutral)
/// In the reply: the id of the secondary volume, or a sentence that says why it refuses.
ASHLAR_KEY(georep::keys, secondary, "ashlar.georep.secondary", text, reply, neutral)
ASHLAR_KEY(georep::keys, refusal, "ashlar.georep.refusal", text, reply, neutral)
/// In the reply: the hosts that run receivers of the secondary, separated by commas.
ASHLAR_KEY(georep::keys, hosts, "ashlar.georep.hosts", text, reply, neutral)
/// In a save and in the reply to a begin: bytes that only the worker interprets.
ASHLAR_KEY(georep::keys, progress, "ashlar.georep.progress", bytes, both, writes)
/// In a MKNOD: the directory and the name to which the worker is going to move the file. Distribute
/// stores the file on the subvolume of that name, so that the rename leaves no linkto file.
ASHLAR_KEY(georep::keys, future_parent, "ashlar.georep.future-parent", gfid, request, neutral)
ASHLAR_KEY(georep::keys, future_name, "ashlar.georep.future-name", bytes, request, neutral)
/// In the reply to an RCHECKSUM: one digest for each chunk.
ASHLAR_KEY(georep::keys, digests, "ashlar.georep.digests", bytes, reply, neutral)
/// In an RCHECKSUM, with the value 1: a write may have been interrupted, and have reached only the
/// replica that serves the read. The receiver writes the data back, so that all replicas have it.
ASHLAR_KEY(georep::keys, rewrite, "ashlar.georep.rewrite", flag, request, writes)
/// In the reply to a salvage: the path of a directory, and how many objects were moved there that
/// had lost their names, or that were still incomplete.
ASHLAR_KEY(georep::keys, lost_and_found, "ashlar.georep.lost-and-found", text, process, neutral)
ASHLAR_KEY(georep::keys, salvaged, "ashlar.georep.salvaged", number, process, neutral)
ASHLAR_KEY(georep::keys, incomplete, "ashlar.georep.incomplete", number, process, neutral)
/// In the same reply: the name of a list in that directory, and how many files it names that were
/// being changed in place, or that the worker had skipped.
ASHLAR_KEY(georep::keys, list, "ashlar.georep.list", text, process, neutral)
ASHLAR_KEY(georep::keys, changing, "ashlar.georep.changing", number, process, neutral)
ASHLAR_KEY(georep::keys, skipped, "ashlar.georep.skipped", number, process, neutral)

// --- The S3 gateway ------------------------------------------------------------------------------

// The keys with which the S3 gateway asks the client graph below it for a durable name or a cheaper
// listing. cluster/distribute answers them, so they work with the bricks of any release.

/// In a RENAME of a file, with the value 1: distribute answers when the new name would survive a
/// power loss. Unlike an fsyncdir, this does not need the subvolumes that have nothing to do with
/// the name. After ENOTCONN or EIO, the name may or may not exist.
ASHLAR_KEY(s3_keys, durable_name, "ashlar.name-durably", flag, process, neutral)

/// In every READDIR of a listing, with the value 1: distribute returns the names and types that the
/// bricks have, without attributes. A name can appear once for each subvolume, and the name of a
/// linkto file appears even if its file is gone, so the caller must remove duplicates and look up
/// each name that it uses. The listing fails if a subvolume is unreachable.
ASHLAR_KEY(s3_keys, plain_names, "ashlar.plain-names", flag, process, neutral)

/// In a READDIR at offset 0: asks for the regular files and subdirectories whose sort keys are not
/// below this value, as many as fit into the request's size. They have only names and types. As
/// with s3_keys::plain_names, a name may appear twice, or belong to a linkto file.
ASHLAR_KEY(sorted_window, from, "ashlar.sorted-from", bytes, request, neutral)
/// In the reply: the entries are complete up to this sort key, or to the end if it is empty. A
/// reply without this key says nothing about the window, and the caller must list the directory.
ASHLAR_KEY(sorted_window, last, "ashlar.sorted-last", bytes, reply, neutral)

/// In SETVOLUME: the client asks to be exempt from the rule that marked objects are read-only. The
/// brick agrees if the client has the volume's password.
ASHLAR_KEY(locked_objects, key, "ashlar.locked-objects", flag, request, neutral)

/// In any request: a time in seconds since 1970, which the sender believes to have passed. The
/// brick refuses the request with EPERM if its clock is more than `clock_tolerance_s` before it.
ASHLAR_KEY(locked_objects, not_before, "ashlar.not-before", number, request, neutral)

/// A virtual xattr with the file's ctime on the brick's disk, in seconds since 1970. It depends
/// on no client's clock. Heal and migration renew it.
ASHLAR_KEY(locked_objects, disk_ctime, "glusterfs.ashlar.disk-ctime", text, virtual_xattr, neutral)

/// The metadata, the tags and the CORS rules of an object or a bucket (docs/internals/s3.md).
ASHLAR_KEY(s3::xattrs, metadata, "user.ashlar.s3", bytes, stored, neutral)
ASHLAR_KEY(s3::xattrs, tags, "user.ashlar.s3.tags", bytes, stored, neutral)
ASHLAR_KEY(s3::xattrs, cors, "user.ashlar.s3.cors", bytes, stored, neutral)
/// The retention and the legal hold of a version. It counts only in a bucket with object lock.
ASHLAR_KEY(s3::xattrs, lock, "user.ashlar.s3.lock", bytes, stored, neutral)
/// On a directory that the gateway removes when it becomes empty.
ASHLAR_KEY(s3::xattrs, implicit, "user.ashlar.s3.implicit", bytes, stored, neutral)
/// On a bucket that may have settings. Requests for other buckets do not look for them.
ASHLAR_KEY(s3::xattrs, configured, "user.ashlar.s3.configured", bytes, stored, neutral)
/// On the gateway's own directory in a bucket: the last complete pass of its lifecycle rules.
ASHLAR_KEY(s3::xattrs, lifecycle_pass, "user.ashlar.s3.pass", bytes, stored, neutral)

/// The domain of the entry locks on keys and on multipart uploads.
ASHLAR_NAME(s3, lock_domain, "ashlar.s3", none, domain, neutral)
