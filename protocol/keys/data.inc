// The keys of the fops on the data and the attributes of an existing file.

// --- Appends: keys that stay within a client -----------------------------------------------------

/// In an FSTAT: the caller needs only the size, as the offset of its next append. While appends are
/// queued, write-behind replies with the offset after them and with no other attribute.
ASHLAR_KEY(append_keys, offset_only, "ashlar.append-offset-only", flag, process, neutral)

/// In the error of an append: no byte of it is in the file, so it may be sent again. A translator
/// that sends an append to several children must decide this anew.
ASHLAR_KEY(append_keys, not_applied, "ashlar.append-not-applied", flag, process, neutral)

// How replicate tells distribute where an append began that it has failed for lack of space.

/// In the ENOSPC of a WRITE that too few replicas have completed: the size of the file before it.
ASHLAR_KEY(partial_write, size_before, "ashlar.size-before-write", number, process, neutral)

// --- Stream writes -------------------------------------------------------------------------------

// Keys with which a client keeps several writes in flight that extend one file. See
// docs/internals/stream-writes.md.

/// In a WRITE: the next write to the file may follow this one. In the reply: all layers can keep
/// that order. A translator that cannot keep it must leave the key out of its reply.
ASHLAR_KEY(stream_keys, stream, "ashlar.write-stream", flag, both, neutral)
/// In a WRITE, together with `stream`: the data before this write may still be on its way. The
/// brick waits for the stream writes that it has received, and then fails with `refused` if the
/// offset lies beyond the end of the file.
ASHLAR_KEY(stream_keys, follows, "ashlar.write-follows", flag, request, neutral)

/// In a WRITE: asks whether the brick takes part in this client's relayed writes. In the reply: it
/// does.
ASHLAR_KEY(relay, offer, "ashlar.relay", flag, both, neutral)
/// In a WRITE: the fields of Plan, and the position of the receiving brick in its replica set.
ASHLAR_KEY(relay, token, "ashlar.relay-token", gfid, request, writes)
ASHLAR_KEY(relay, holders, "ashlar.relay-holders", number, request, neutral)
ASHLAR_KEY(relay, size, "ashlar.relay-size", number, request, neutral)
ASHLAR_KEY(relay, position, "ashlar.relay-position", number, request, neutral)

// --- Clones (protocol/cluster/clones.h) ----------------------------------------------------------

/// In `support_ipc` and in its reply: the gfid of the source, and a Support.
ASHLAR_KEY(clones, source_key, "ashlar.clone.source", gfid, request, neutral)
ASHLAR_KEY(clones, support_key, "ashlar.clone.support", number, reply, neutral)
/// In that reply, and in a request that admit() has accepted: the size of the blocks that the
/// bricks share, if it exceeds block_bytes.
ASHLAR_KEY(clones, block_key, "ashlar.clone.block-size", number, both, neutral)

/// In a request that admit() has accepted: 1 if the bricks are expected to share extents, else 0.
ASHLAR_KEY(clones, shares_key, "ashlar.clone.shares", number, request, neutral)
/// In a request of replicate or disperse, which have checked under their locks that neither file
/// migrates. The brick does not check again, because the bricks of a set could disagree.
ASHLAR_KEY(clones, locked_key, "ashlar.clone.locked", flag, request, neutral)
/// From shard to distribute, in a request for one block: the size of the whole source.
ASHLAR_KEY(clones, file_size_key, "ashlar.clone.file-size", number, process, neutral)
/// From shard to distribute, in a MKNOD: the gfid of the file that is going to be cloned into the
/// new one. The prefix keeps a brick from storing the key as an xattr.
ASHLAR_KEY(clones, beside_key, "glusterfs.internal-ctx.clone-beside", gfid, process, neutral)

// --- Conditions and hints for an existing inode (protocol/inode_keys.h) --------------------------

/// In a SETATTR: the permission bits that the object must have. If it has others, the brick changes
/// nothing and replies with success and equal attributes before and after.
ASHLAR_KEY(setattr_keys, only_from_mode, "ashlar.setattr-only-from-mode", number, request, neutral)
/// In a SETATTR: skip the change in the same way for a regular file with the mode of a linkto file.
ASHLAR_KEY(setattr_keys, no_linkto, "ashlar.setattr-no-linkto", flag, request, neutral)
/// In a SETATTR: skip the change in the same way if the object has the sticky bit, as a migrating
/// file and a linkto file do. Needs compound_keys::has_steps.
ASHLAR_KEY(setattr_keys, no_sticky, "ashlar.setattr-no-sticky", flag, request, neutral)

/// In an XATTROP, with the value 1: the increment depends on a value that the caller has read.
/// After an interrupted change the replicas may differ. Replicate and disperse then heal them, add
/// nothing and fail with EAGAIN, so that the caller reads the value again. Distribute ignores the
/// key, because it applies every XATTROP exactly once, even while the file migrates.
ASHLAR_KEY(counter_keys, was_read, "ashlar.counter-was-read", flag, process, neutral)

/// An xattr of the brick's root, set when the brick grants a POSIX lock. It tells the next brick
/// process to give clients time to reclaim their locks.
ASHLAR_KEY(lock_keys, posix_locks_xattr, "trusted.ashlar.posix-locks", text, stored, neutral)

/// An xattr of a sharded file: the last block for which a shard may exist, in case a client died
/// before it could record the file's new size. 8 bytes, encoded like the block size.
ASHLAR_KEY(shard_keys, reach_key, "trusted.glusterfs.shard.reach", bytes, stored, neutral)

ASHLAR_KEY(shard, block_size_key, "trusted.glusterfs.shard.block-size", bytes, stored, neutral)
ASHLAR_KEY(shard, sizes_key, "trusted.glusterfs.shard.file-size", bytes, stored, neutral)

// --- Other hints and reports ---------------------------------------------------------------------

// The key by which a client's cache tells the mount that a file's data is unchanged.

/// In the reply to a LOOKUP: a positive number that identifies the file's data within this process.
/// If two replies have the same number, the data has not changed between them.
ASHLAR_KEY(content_keys, serial, "ashlar.content-serial", number, process, neutral)

// Lets a replica set lock a file's attributes while it answers the lookup that precedes a change.

/// In a LOOKUP: the gfid of the file that the caller expects, and whose xattrs it is about to
/// change. It is only a hint, which any translator may ignore.
ASHLAR_KEY(cluster, before_setxattr_key, "ashlar.before-setxattr", gfid, process, neutral)

// How a brick reports that the block counts in a reply do not show the change.

/// In the reply to a change of a file's data, with the value 1: the brick's file system counts the
/// blocks of that change only later, as ZFS does.
ASHLAR_KEY(late_blocks, key, "ashlar.late-blocks", flag, reply, neutral)

// What features/shard tells features/worm.

/// In a WRITE to a shard, whose fd is always anonymous: the caller has opened the file itself.
ASHLAR_KEY(worm_keys, is_opened, "ashlar.worm.is-opened", flag, request, writes)

// --- Short-circuit reads and locations -----------------------------------------------------------

/// The virtual xattr that FGETXATTR asks for to get a LocalFile. A translator that must see all
/// reads rejects the request with opnotsupp.
ASHLAR_KEY(local_file_keys, file, "ashlar.near-file", text, virtual_xattr, neutral)

/// A brick with checksums answers a request for a LocalFile with these two, the file and its
/// checksum file. Clients that cannot verify do not know them, and so read through the brick.
ASHLAR_KEY(block_checksums, local_data, "ashlar.near-data", text, reply, neutral)
ASHLAR_KEY(block_checksums, local_sums, "ashlar.near-sums", text, reply, neutral)

/// The name in a GETXATTR that distribute sends to the subvolume of a file. The value is the end of
/// a line: `copies` or `fragments`, a space, and the hosts with commas between them.
ASHLAR_KEY(locations, holders, "ashlar.holders", text, process, neutral)
