// The keys of lookups and listings, and of the fops that change names.

// --- Keys of a LOOKUP that Ashlar's translators exchange -----------------------------------------

/// The caller caches the reply for a second or longer, so a reply that is up to a second old will
/// do. Replicate and disperse remove the key.
ASHLAR_KEY(lookup_keys, may_be_old, "ashlar.may-be-old", flag, process, neutral)

/// The caller discards the object if the name is missing. While no reachable replica of the
/// directory has every change, the name may reappear, so the lookup, or the unlink that makes it,
/// fails instead. Bricks do not use the key.
ASHLAR_KEY(lookup_keys, for_certain, "ashlar.for-certain", flag, process, neutral)

/// Asks for the lowest link count of a file on any replica. If the replicas differ, an unlink may
/// remove the last link sooner than the usual count suggests.
ASHLAR_KEY(lookup_keys, fewest_links, "ashlar.fewest-links", flag, process, neutral)

/// In a brick's reply: the object has more xattrs than the brick can list, so the reply has only
/// those that the request has named.
ASHLAR_KEY(lookup_keys, xattrs_incomplete, "ashlar.xattrs-incomplete", flag, reply, neutral)

/// In a LOOKUP: the caller wants to know if lookups wait for the disk. In the reply: they do.
ASHLAR_KEY(lookup_keys, disk_wait, "ashlar.disk-wait", flag, both, neutral)

/// A file has one xattr with this prefix for each of its links. The pattern requests all of them.
ASHLAR_NAME(lookup_keys, gfid2path_prefix, "trusted.gfid2path.", text, stored, neutral)
ASHLAR_KEY(lookup_keys, all_gfid2path, "trusted.gfid2path.*", any, request, neutral)

// The key with which a lookup reports a small file that the brick cannot read.

/// In a LOOKUP that asks for the content: the caller wants to know if reading it fails. In the
/// reply: the errno of that read.
ASHLAR_KEY(lookup_keys, content_error, "ashlar.content-error", flag, both, neutral)

// The key with which a LOOKUP asks for an answer that heal cannot change.

/// In a LOOKUP by name: every brick that does not confirm the answer is to be treated as if it had
/// missed a change of the name. The lookup fails unless a quorum confirms the answer.
/// In a LOOKUP by gfid: the object is reported missing only if heal cannot bring it back.
ASHLAR_KEY(cluster, settle_name_key, "ashlar.settle-name", flag, process, neutral)

/// In a LOOKUP or READDIRP that asks for xattrs by pattern: storage also returns the names of all
/// xattrs that a GETXATTR would list, each followed by a NUL.
ASHLAR_KEY(xattr_listing, names_key, "ashlar.xattr-names", flag, process, neutral)

// --- Cheaper listings, and their comparison (protocol/cluster/listings.h) ------------------------

/// In a READDIR: each entry other than "." and ".." gets its gfid and its type, but no other
/// attribute. The gfid stays null if it cannot be read.
/// In a request for the ancestry of a directory: the reply has only the gfid of the parent, and the
/// gfid and name of the directory.
/// In a LOOKUP by name, within a brick: the reply has no attributes of the directory.
ASHLAR_KEY(listing_keys, gfids_only, "ashlar.gfids-only", flag, request, neutral)

/// In a READDIR, with a Digest: the reply has no entries, but a hash of the whole directory under
/// this key. The hash is independent of the order of the entries.
ASHLAR_KEY(listing_keys, digest, "ashlar.listing-digest", number, both, neutral)

/// In a READDIRP: the caller caches the listing. Replicate and disperse compare the directory on
/// their bricks, and fail with EAGAIN if it differs.
ASHLAR_KEY(listing_keys, must_agree, "ashlar.listing-must-agree", flag, process, neutral)

// The key with which a listing asks for given entries of a directory.

/// In a READDIRP: names, each followed by a slash. The reply has those of them that exist, instead
/// of the entries at the offset, and has this key with the value 1.
ASHLAR_KEY(listing_keys, listed_names, "ashlar.listed-names", bytes, both, neutral)

// --- Conditions on names -------------------------------------------------------------------------

// Extensions of the fops that create, remove and rename directory entries. GlusterFS's bricks
// ignore these keys.

/// In an UNLINK, with the value 1: fail with EBUSY unless the file is a linkto file.
ASHLAR_KEY(unlink_keys, only_linkto, "unlink-only-if-dht-linkto-file", flag, request, neutral)

/// In an UNLINK, with the value 1: fail with EBUSY if the file has the linkto xattr.
ASHLAR_KEY(unlink_keys, no_linkto, "ashlar.unlink-no-linkto", flag, request, neutral)

/// In an UNLINK, with the value 1: fail with EBUSY if this is the file's last link. The client sets
/// it for a replica that lacks links which the other replicas have.
ASHLAR_KEY(unlink_keys, keeps_last, "ashlar.unlink-keeps-last", flag, request, neutral)

/// In the reply from protocol/client: the connection was lost, and the name was gone afterwards.
/// Either the request was carried out, or a rebalance has migrated the file.
ASHLAR_KEY(unlink_keys, found_gone, "ashlar.unlink-found-gone", flag, process, neutral)

/// The domain of distribute's copy lock (docs/internals/migration.md). A removal does not wait for
/// its holders, because they look the file up, and that lookup waits for a removal that has reached
/// only some replicas.
ASHLAR_NAME(unlink_keys, copy_domain, "ashlar.file.copy", none, domain, neutral)

/// In an unlink: distribute answers when the removal would survive a power loss. Unlike an
/// fsyncdir, this does not need the subvolumes that have nothing to do with the name.
ASHLAR_KEY(unlink_keys, durable_unlink, "ashlar.unlink-durably", flag, process, neutral)

/// In a MKNOD, SYMLINK or LINK: create the name only if the parent has this xattr value. The format
/// is the xattr's name, a NUL, and the value. CREATE uses glusterfs.preop.parent.key for the same
/// purpose. In these fops GlusterFS's bricks would take that key for an xattr of the new object,
/// and then set no further xattrs. They ignore names with this key's prefix.
ASHLAR_KEY(create_keys, parent_xattr, "glusterfs.internal-ctx.parent-xattr", bytes, request,
           neutral)

/// In the reply to a RENAME, with the value 1: both names were links to one file, so rename(2) left
/// both. A brick that has missed a change may see one file where the other replicas see two.
ASHLAR_KEY(rename_keys, kept_both, "ashlar.rename-kept-both", flag, reply, neutral)
/// In the xdata of an error, within the client: the RENAME or UNLINK was not sent to any brick.
ASHLAR_KEY(rename_keys, not_sent, "ashlar.not-sent", flag, process, neutral)

/// In a LINK that is the first step of a rename: the gfid of the directory that holds the old name.
/// The brick applies the rules of rename(2) instead of those of link(2).
ASHLAR_KEY(rename_keys, old_parent, "ashlar.rename-old-parent", gfid, request, neutral)
/// In such a LINK, or in a RENAME: the owner of the file that is replaced on another brick.
ASHLAR_KEY(rename_keys, replaced_uid, "ashlar.rename-replaced-uid", number, request, neutral)

/// In an RMDIR or RENAME: the gfid of the directory to be removed or replaced. GlusterFS's protocol
/// sends only its name. Another directory of that name is left alone.
ASHLAR_KEY(victim_keys, directory, "ashlar.victim", gfid, request, neutral)
/// With the value 1: the client holds the entry lock on that directory. A client that creates an
/// entry there waits for this lock while it holds others, so the brick must not wait for those.
ASHLAR_KEY(victim_keys, is_locked, "ashlar.victim-is-locked", flag, request, neutral)

// --- The conditional rename (protocol/names/replace_condition.h) ---------------------------------

/// In a RENAME: the gfid that the new name must lead to, or the null gfid if the name must be free.
/// In a RENAME or LOOKUP for a brick of GlusterFS, protocol/client fails with EOPNOTSUPP.
/// In a request that creates an object, within a brick: the null gfid says that a lookup has just
/// found the name free.
ASHLAR_KEY(replace_condition, key, "ashlar.rename-expected", gfid, request, neutral)
/// In the error EEXIST, with the value 1: the condition was false, and nothing has changed.
ASHLAR_KEY(replace_condition, is_refused, "ashlar.rename-expected", flag, reply, neutral)

// The condition that a rename moves the object that its client has examined.

/// In a RENAME: the gfid that the old name must lead to. Otherwise the request fails with ESTALE.
/// Bricks of GlusterFS ignore the key.
ASHLAR_KEY(source_condition, key, "ashlar.rename-source", gfid, request, neutral)

// How a step of distribute tells its caller that it has met the record of an unresolved rename.

/// In an error, within distribute: the record, and the pid of the caller that found it.
ASHLAR_KEY(found_rename, record_key, "ashlar.found-rename", bytes, process, neutral)
ASHLAR_KEY(found_rename, finder_key, "ashlar.found-rename-pid", number, process, neutral)

// --- Records of names (protocol/names/name_votes.h) ----------------------------------------------

/// In an IPC request and in its reply: the encoded message.
ASHLAR_KEY(name_votes, message_key, "ashlar.names.message", bytes, both, writes)

/// In a request that changes names: its Change.
ASHLAR_KEY(name_votes, change_key, "ashlar.names.change", bytes, request, writes)
/// In the reply or the error: 1 if the brick has a record of the change. In the error: 0 if the
/// brick has rejected it because another client has begun to decide it.
ASHLAR_KEY(name_votes, verdict_key, "ashlar.names.change", number, reply, neutral)
/// From features/name-records to features/trash, with the value 0: the request undoes a change. It
/// has the text of `change_key`, which name-records removes from the requests of clients.
ASHLAR_KEY(name_votes, rollback_key, "ashlar.names.change", number, process, neutral)
/// In an error, within replicate or disperse: other clients have aborted the change.
ASHLAR_KEY(name_votes, overruled_key, "ashlar.names.overruled", number, process, neutral)
/// In the request that repeats such a change, until it has its Change: the number of aborts.
ASHLAR_KEY(name_votes, repeats_key, "ashlar.names.repeats", number, process, neutral)
/// In any request: a list of Decision, ahead of the Notice that has them too.
ASHLAR_KEY(name_votes, decided_key, "ashlar.names.decided", bytes, request, read_only)
/// In the error EBUSY: a list of Change. The client decides them, and repeats its request. In a
/// LOOKUP: the brick answers without waiting for an outcome.
ASHLAR_KEY(name_votes, undecided_key, "ashlar.names.undecided", bytes, both, neutral)
/// Accompanies `undecided_key` if the listed changes are still in progress. The client decides one
/// only if it cannot end otherwise. The value is the ChangeId of the rejected request, or 0.
ASHLAR_KEY(name_votes, in_progress_key, "ashlar.names.in-progress", bytes, reply, neutral)
/// In a repeated request: the number of such rejections. Each doubles the brick's wait.
ASHLAR_KEY(name_votes, rejections_key, "ashlar.names.rejections", number, request, read_only)
/// In a notice of protocol/cluster/lag.h: the self-heal daemon is to decide the changes of
/// `list_ipc` now. Within both processes it travels as the xdata of a CacheInvalidation.
ASHLAR_KEY(name_votes, decision_due_key, "ashlar.names.decision-due", flag, reply, neutral)

// --- File handles (protocol/names/short_gfid.h) --------------------------------------------------

/// In `complete_ipc` and in its reply: the short form, and the gfid that has it.
ASHLAR_KEY(short_gfid, short_key, "ashlar.gfid.short", number, request, neutral)
ASHLAR_KEY(short_gfid, gfid_key, "ashlar.gfid.complete", gfid, reply, neutral)

// --- Removed files: the trash, salvage and open files --------------------------------------------

/// In a SETATTR: the directory is about to leave the trash, so heal must compare all its names on
/// the replicas that miss this change.
ASHLAR_KEY(trash, restore_key, "ashlar.trash-restore", flag, request, writes)

/// In an UNLINK, TRUNCATE or FTRUNCATE: the attributes of the file on a replica with data. An
/// arbiter needs the size to decide, as the other bricks do, whether the file is kept.
ASHLAR_KEY(trash, file_key, "ashlar.trash-file", iatt, request, neutral)

/// In a TRUNCATE or FTRUNCATE: the brick's replica is stale, so it must not keep a copy. No blame
/// would tell that copy from the others. The brick gets theirs by heal. Shard sets the key
/// for the first block of a larger file.
ASHLAR_KEY(trash, stale_key, "ashlar.trash-stale", flag, request, neutral)

/// In an UNLINK: the file is a piece of a striped file, so the client asks what has become of it.
ASHLAR_KEY(trash, report_key, "ashlar.trash-report", flag, request, neutral)
/// In the reply: the directory and the name under which the trash keeps the piece.
ASHLAR_KEY(trash, directory_key, "ashlar.trash-directory", gfid, reply, neutral)
ASHLAR_KEY(trash, name_key, "ashlar.trash-name", text, reply, neutral)
/// In the reply: the trash is on, but has not kept the data of the piece.
ASHLAR_KEY(trash, not_kept_key, "ashlar.trash-not-kept", flag, reply, neutral)

/// In an UNLINK or a RENAME: 1 if the request is a repair and 0 if it is not, whoever sends it.
ASHLAR_KEY(salvage, repair_key, "ashlar.salvage", number, request, writes)

/// In the reply to `list_ipc`: for each file, 16 bytes of gfid and 1 byte of State.
ASHLAR_KEY(deleted_files, list_key, "ashlar.deleted.list", bytes, reply, neutral)
/// In `create_ipc`: the mode of the copy.
ASHLAR_KEY(deleted_files, mode_key, "ashlar.deleted.mode", number, request, writes)

// --- The recycle bin (protocol/recycle.h) --------------------------------------------------------

/// In a RENAME or LINK into the bin, with the value 1: the request is part of an unlink. Distribute
/// may replace the salt of the new name. A brick fails such a RENAME with EISDIR for a directory,
/// and applies unlink_keys::no_linkto and create_keys::parent_xattr to it.
ASHLAR_KEY(recycle, keep_key, "ashlar.recycle.keep", number, request, writes)
/// In the reply to such a request, within the client: the new name, if distribute has changed it.
ASHLAR_KEY(recycle, name_key, "ashlar.recycle.name", text, process, neutral)
/// In an UNLINK or RMDIR, within the client: the name is temporary, or the old name of a rename.
ASHLAR_KEY(recycle, bypass_key, "ashlar.recycle.bypass", flag, process, neutral)
/// The xattr with a Record. A long record is the content of its file instead.
ASHLAR_KEY(recycle, record_xattr, "user.ashlar.recycle", bytes, stored, neutral)

/// Virtual xattrs that gluster-recycle sets and features/recycle answers. The value is the path of
/// a directory's record within the bin: UID/HOUR.CLIENT/ENTRY.
///
/// On the parent: creates the directory with the attributes in the record.
ASHLAR_KEY(recycle, make_directory_xattr, "glusterfs.recycle.make-directory", text, process,
           neutral)
/// On that directory, once it has its entries: sets its times and its mode.
ASHLAR_KEY(recycle, finish_directory_xattr, "glusterfs.recycle.finish-directory", text, process,
           neutral)
