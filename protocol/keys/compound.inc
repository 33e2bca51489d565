// The keys that attach a second step to a fop, to save a round trip.

// --- Counters, locks and attributes --------------------------------------------------------------

/// A prefix for the name of a counter. In an (F)INODELK that locks: the value that an XATTROP adds
/// after the lock is granted. In the reply: the result of that XATTROP.
ASHLAR_NAME(compound_keys, count, "ashlar.count.", bytes, both, writes)
/// With the value 1: the counters are arrays of 64-bit numbers instead of 32-bit ones.
ASHLAR_KEY(compound_keys, wide, "ashlar.wide-counts", flag, request, neutral)
/// A prefix for a key of the attached XATTROP's own xdata, in the request and in the reply.
ASHLAR_NAME(compound_keys, along, "ashlar.along.", any, both, writes)

/// In an (F)XATTROP: a lock domain. If the XATTROP succeeds, the brick releases the caller's inode
/// lock in that domain, from `unlock_start` to the end of the file. In the reply, with the value 1:
/// the lock has been released.
ASHLAR_KEY(compound_keys, unlock, "ashlar.unlock", text, both, read_only)
ASHLAR_KEY(compound_keys, unlock_start, "ashlar.unlock-start", number, request, read_only)

/// In a CREATE: the domain and the owner of a lock on the whole file, which the brick takes if the
/// file is new. The file is created with the counters under the prefix `count`. In the reply, with
/// the value 1: the caller holds the lock.
ASHLAR_KEY(compound_keys, lock, "ashlar.lock", text, both, writes)
ASHLAR_KEY(compound_keys, lock_owner, "ashlar.lock-owner", bytes, request, neutral)

/// With the value 1: no application waits for this request, so the request and its reply may be
/// delayed and sent together with later messages.
ASHLAR_KEY(compound_keys, deferrable, "ashlar.no-hurry", flag, request, read_only)

/// In an (F)INODELK, ENTRYLK or (F)SETATTR, with the value 1. A brick that knows the next three
/// keys and setattr_keys::no_sticky repeats it in a successful reply.
ASHLAR_KEY(compound_keys, has_steps, "ashlar.compound-steps", flag, both, neutral)

/// In an (F)SETATTR, CREATE, MKDIR or LOOKUP: a FirstLock on the object, which the brick requests
/// before the fop, without blocking. If it is refused, a SETATTR fails with EAGAIN; the others go
/// on. The brick unlocks if the fop fails or finds another object. In the reply, with the value 1:
/// the caller holds the lock. A SETATTR also takes the keys that attach an XATTROP to an INODELK.
ASHLAR_KEY(compound_keys, lock_first, "ashlar.lock-first", bytes, both, writes)

/// In a WRITE: the attributes and the setattr_valid bits of an FSETATTR that follows a complete
/// write, unless the file has the sticky bit. In the reply: the attributes after that FSETATTR.
/// Replicate and disperse return the key only if every brick has made the change.
ASHLAR_KEY(compound_keys, then_setattr, "ashlar.then-setattr", iatt, both, writes)
ASHLAR_KEY(compound_keys, then_setattr_valid, "ashlar.then-setattr-valid", number, request, writes)

/// In a WRITE or FSETATTR, within the client: attributes whose ctime is the time at which the
/// change was acknowledged. features/utime stamps the fop with it.
ASHLAR_KEY(compound_keys, acknowledged_at, "ashlar.acknowledged-at", iatt, process, neutral)

// The steps with which one FXATTROP ends a new file (docs/internals/round-trips.md). They follow
// the unlock of compound_keys::unlock, and the brick runs each only if the earlier ones succeeded.

/// In an FXATTROP: a FirstLock on the same file, which the brick releases too. In the reply, with
/// the value 1: it has been released.
ASHLAR_KEY(compound_keys, unlock_second, "ashlar.unlock-second", bytes, both, neutral)

/// In an FXATTROP, with the value 1: the client will not use the descriptor again. In the reply:
/// the brick has closed it, so the client must not send a RELEASE.
ASHLAR_KEY(compound_keys, then_release, "ashlar.then-release", flag, both, neutral)

// The compound operations that lock a directory before its removal, and unlock it afterwards
// (docs/internals/round-trips.md). A brick that does not know them carries out the plain fop.

/// In a LOOKUP: the gfid of the directory that the caller expects, and is about to remove. The
/// request can have `lock_first` for the entries of that directory. In the reply, with the value 1:
/// the brick knows this key and the next, and lists directories through anonymous descriptors.
ASHLAR_KEY(compound_keys, before_rmdir, "ashlar.before-rmdir", gfid, both, neutral)

/// In an RMDIR: a FirstLock on the entries of the directory, which the brick releases if it has
/// removed the directory. In the reply, with the value 1: the lock has been released.
ASHLAR_KEY(compound_keys, then_unlock, "ashlar.then-unlock", bytes, both, neutral)
/// The same for a FirstLock on the data, with which disperse locks a directory.
ASHLAR_KEY(compound_keys, then_unlock_inode, "ashlar.then-unlock-inode", bytes, both, neutral)

// --- The atomic PUT (protocol/compound/atomic_put.h) ---------------------------------------------

/// In a PUT, with the value 1: the name must not exist, and leads to the complete file or to
/// nothing. The offset is 0 and `xattr` is empty. The xdata is that of a CREATE, and may have the
/// keys of compound_keys::add_setattr(). A fragment of a dispersed file that is not empty comes
/// with disperse_keys::write_base.
ASHLAR_KEY(atomic_put, key, "ashlar.atomic-put", flag, request, writes)

// --- A write and its sync in one round trip (docs/internals/durable-writes.md) -------------------

/// The number of the connection's writes that had ended. In the reply to a WRITE, it includes that
/// write. In the reply to an FSYNC, it is the number at the start of the sync. A translator that
/// gains nothing from `early` must leave the key out of its reply to a WRITE.
ASHLAR_KEY(sync_keys, write_count, "ashlar.write-count", number, reply, neutral)
/// In an FSYNC, with the value 1: writes to the file are in flight, and another FSYNC will follow
/// them. This one need not cover them, but the brick waits for those that have arrived.
ASHLAR_KEY(sync_keys, early, "ashlar.sync-early", flag, request, neutral)
/// In the error of an FSYNC, with the value 1: the sync has succeeded, and the error is that of the
/// attached XATTROP (compound_keys::count).
ASHLAR_KEY(sync_keys, only_step_failed, "ashlar.sync-step-failed", flag, reply, neutral)

/// In an FSYNC, within the client: a number. If an earlier FSYNC had the same number, this one has
/// to cover only the changes that this client has made since.
ASHLAR_KEY(sync_keys, series, "ashlar.sync-series", number, process, neutral)
/// In an FSYNC, within the client: the owner of a lock that keeps other clients from changing the
/// file's data. Under the same lock, an fdatasync has to cover only this client's changes.
ASHLAR_KEY(sync_keys, data_lock, "ashlar.sync-data-lock", bytes, process, neutral)
/// As `data_lock`, for a lock that also covers the attributes, and therefore a full fsync.
ASHLAR_KEY(sync_keys, whole_lock, "ashlar.sync-whole-lock", bytes, process, neutral)
