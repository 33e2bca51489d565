// The keys of migrations, rebalance and storage classes.

// --- Migrations ----------------------------------------------------------------------------------

/// In a WRITE: a linkto file with disposable data must refuse it too. An append carries this key,
/// because it would land in the middle of an incomplete copy.
ASHLAR_KEY(linkto_writes, not_if_disposable, "ashlar.write-not-if-disposable", flag, request,
           neutral)

/// In an append or an XATTROP: each end of a migration and any other linkto file must refuse it. If
/// the request succeeds, every later migration therefore copies its effect.
ASHLAR_KEY(linkto_writes, not_if_migrating, "ashlar.not-if-migrating", flag, request, neutral)

/// GlusterFS's keys in a WRITE to the target of a migration, from the migrator and from a client.
ASHLAR_KEY(linkto_writes, from_migrator, "glusterfs.avoid.overwrite", flag, request, neutral)
ASHLAR_KEY(linkto_writes, from_client, "trusted.glusterfs.protect.writes", flag, request, writes)

// The key with which a migrator waits for other clients' writes. See docs/internals/migration.md.

/// In an FSYNC or FSTAT, with the value 1: the caller's later reads must see each change of the
/// file's data that has reached any replica by now, provided that it is ever acknowledged.
/// Replicate therefore waits for the changes in progress. In a SETATTR, replicate makes the change
/// between two changes of the data on all replicas. Bricks do not use the key.
ASHLAR_KEY(cluster, await_changes_key, "ashlar.await-changes", flag, process, neutral)

// Lets a migrator create an object together with its times. See docs/internals/migration.md.

/// In a SYMLINK or MKNOD: an iatt with the atime and the mtime of the new object. A brick without
/// the mdata xattr shows these times of its file system.
ASHLAR_KEY(initial_times, key, "glusterfs.internal-ctx.initial-times", iatt, request, writes)

/// In the xdata of a cache invalidation without flags, which clients of earlier releases ignore:
/// an open file is migrating away. Also in the reply to an OPEN that may have opened a linkto file.
ASHLAR_KEY(retired_source, key, "ashlar.source-retired", flag, reply, neutral)

/// In a READDIR or READDIRP: a period in nanoseconds. If the reply ends the directory, it has an
/// encoded Report under this key, of the names that were removed within that period. A negative
/// value asks for the report of its absolute value in any reply.
ASHLAR_KEY(removed_names, key, "ashlar.removed-names", number, both, neutral)

// --- Rebalance (protocol/cluster/migration.h) ----------------------------------------------------

/// The file inventory: virtual xattrs of a brick's root. The brick answers from its gfid handles,
/// which renames do not affect. Linkto files are not counted.
ASHLAR_NAME(inventory_keys, prefix, "ashlar.census.", any, virtual_xattr, neutral)
/// An estimate of the number of files on the brick, as decimal text.
ASHLAR_NAME(inventory_keys, count, "ashlar.census.count", text, virtual_xattr, neutral)
/// Followed by a hexadecimal digit: the gfids that begin with that digit, separated by spaces.
ASHLAR_NAME(inventory_keys, gfids, "ashlar.census.gfids.", text, virtual_xattr, neutral)
/// The gfids of the files that have no name left but are still open, separated by spaces.
ASHLAR_NAME(inventory_keys, unlinked, "ashlar.census.unlinked", text, virtual_xattr, neutral)

/// Virtual xattrs of the root, which the rebalance process reads from cluster/distribute on behalf
/// of glusterd. Both return the progress of the rebalance; the second also stops it.
ASHLAR_NAME(rebalance_keys, rebalance_status, "ashlar.rebalance.status", text, process, neutral)
ASHLAR_NAME(rebalance_keys, rebalance_stop, "ashlar.rebalance.stop", text, process, neutral)

/// A domain of inode locks. It lets only one process of a rebalance at a time examine the layout of
/// a directory or fill the target of a migration.
ASHLAR_NAME(rebalance_keys, turn_domain, "ashlar.rebalance.turn", none, domain, neutral)

// Further keys in the reply to rebalance_keys::rebalance_status, within a rebalance process.

/// How much of the estimated files the crawl has passed, from 0 to 99.
ASHLAR_NAME(rebalance_keys, percent, "ashlar.rebalance.percent", number, process, neutral)
/// The subvolume that is down and for which the task waits; empty if there is none.
ASHLAR_NAME(rebalance_keys, awaited, "ashlar.rebalance.awaited", text, process, neutral)

/// In the reply to rebalance_keys::rebalance_status, if files remain: the result of encode().
ASHLAR_NAME(remaining_files, key, "ashlar.rebalance.remaining", text, process, neutral)

// --- Storage classes (docs/internals/storage-classes.md) -----------------------------------------

/// A virtual xattr: the class that holds a file, or the classes that have ranges of a directory.
ASHLAR_NAME(class_keys, class_xattr, "glusterfs.class", text, process, neutral)

/// In a MKNOD, within the client: the gfid of a file in whose class the new file is to be stored.
ASHLAR_KEY(class_keys, beside, "ashlar.class-of", gfid, process, neutral)

/// Virtual xattrs of the root, which reply like rebalance_keys::rebalance_status. Between the two,
/// the rebalance process begins no migration and writes no layout.
ASHLAR_NAME(class_keys, rebalance_pause, "ashlar.rebalance.pause", text, process, neutral)
ASHLAR_NAME(class_keys, rebalance_resume, "ashlar.rebalance.resume", text, process, neutral)
