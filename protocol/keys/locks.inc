// The keys of locks and delegations.

// --- POSIX locks (protocol/lock_keys.h) ----------------------------------------------------------

/// In a GETLK request: instead of describing a lock, the brick tells whether its mandatory locks
/// would admit the caller's read or write of the range. It fails with EAGAIN if a lock forbids the
/// I/O, and with EBUSY if the caller is fenced.
ASHLAR_KEY(lock_keys, tests_io, "ashlar.lk.test-io", flag, request, neutral)

/// In a GETLK request, within the client: the value is a LockProbe.
ASHLAR_KEY(lock_keys, probe, "ashlar.lk.probe", number, process, neutral)

/// In a request for a lock, with the value 1: if the connection ends, the brick keeps the lock for
/// some time, because another process will resume the mount and reclaim it.
ASHLAR_KEY(lock_keys, keep, "ashlar.lk.keep", flag, request, neutral)

/// In an unlock, with the value 1: other bricks have refused the lock, so no program has held it.
ASHLAR_KEY(lock_keys, rollback, "ashlar.lk.rollback", flag, request, neutral)

/// In an LK request, within the brick: a text that identifies the sender across reconnects and,
/// for a mount, across graphs and processes. protocol/server sets it.
ASHLAR_KEY(lock_keys, claimant, "ashlar.lk.claimant", text, process, neutral)

/// In the reply to a request for a lock: a number that identifies the brick process and the
/// connection. The request that reclaims the lock repeats it.
ASHLAR_KEY(lock_keys, receipt, "ashlar.lk.receipt", number, both, neutral)

/// In a request for a new lock, with the value 1: each brick checks the mode and may offer a
/// delegation. A translator removes the key to forbid that.
ASHLAR_KEY(lock_keys, shortcuts, "ashlar.lk.shortcuts", flag, request, neutral)

/// In the reply to a request with `shortcuts`, with the value 1: after the grant, the file had no
/// sticky bit, so it had not migrated. A set returns the key only if that is certain.
ASHLAR_KEY(lock_keys, not_sticky, "ashlar.lk.not-sticky", flag, reply, neutral)

/// In the FGETXATTR that interrupts a waiting request, with the value 1: it applies only to
/// requests with the caller's lk-owner, even if this brick has none.
ASHLAR_KEY(lock_keys, same_owner, "ashlar.lk.same-owner", flag, request, neutral)

/// The virtual xattr through which a brick moves POSIX locks from one fd to another. A client
/// transfers the locks of an fd to a new graph with it.
ASHLAR_KEY(lock_keys, lockinfo, "trusted.glusterfs.lockinfo", bytes, virtual_xattr, neutral)

// How a mount that resumes after a crash reclaims its locks. See docs/internals/locks.md.

/// In a request with keys::lock_reclaim, with the value 1: the sender does not know whether its
/// predecessor still had the lock. The brick grants it only if it has a record of that.
ASHLAR_KEY(lock_resume, key, "ashlar.lk.resume", flag, request, neutral)

/// In a request with keys::lock_reclaim, with a value of Proof. A conflicting lock may be a grant
/// that its client is about to undo, so the request waits for `wait_time`, ahead of all others.
ASHLAR_KEY(lock_restore, key, "ashlar.lk.restore", number, request, neutral)

// --- Lock delegations (protocol/cluster/lock_delegation.h) ---------------------------------------

/// In the reply to a request with lock_keys::shortcuts, with the value 1: the brick would delegate.
ASHLAR_KEY(lock_delegation, offer, "ashlar.lk.offer", flag, reply, neutral)

/// In a request with lock_keys::shortcuts: the Digest of the locks that the client has on the file
/// before this one. In the reply, with the value 1: the client holds the delegation, and the brick
/// has forgotten the client's locks.
ASHLAR_KEY(lock_delegation, delegate, "ashlar.lk.delegate", number, both, writes)

/// In a request for a lock, with the value 1: the client has granted it under its delegation.
/// In an unlock: the client has sent all such locks, and returns the delegation.
ASHLAR_KEY(lock_delegation, hand_back, "ashlar.lk.hand-back", flag, request, neutral)

/// In the reply to a request for a lock, within the client: a lane time since which no other client
/// has locked or changed the file.
ASHLAR_KEY(lock_delegation, held_since, "ashlar.lk.held-since", number, process, neutral)

/// The domain of the contention notice that recalls a delegation.
ASHLAR_NAME(lock_delegation, recall_domain, "ashlar.lk.recall", none, domain, neutral)

/// The domain of the InodelkContention with which protocol/client tells the graph's listener that
/// it is about to return a delegation. The listener may send `hold_ipc` before it returns.
ASHLAR_NAME(mapped_writes, return_domain, "ashlar.lk.returning", none, process, neutral)

/// In `hold_ipc` and `release_ipc`: the gfid of the file.
ASHLAR_KEY(mapped_writes, file_key, "ashlar.lk.mapped-file", gfid, process, neutral)

// --- The locks of distribute and shard -----------------------------------------------------------

/// In an UNLINK: with the value 1, the brick fails with EBUSY if another client holds the file
/// lock, and puts this key into the error. With the value 0, it removes the name regardless.
ASHLAR_KEY(file_lock, yields, "ashlar.unlink-yields", number, both, neutral)

// The keys with which translators keep changes from outliving their locks. See
// docs/internals/distribution.md and docs/internals/sharding.md.

/// In an error, within distribute: a connection changed while the caller held locks.
ASHLAR_KEY(distribute, lost_locks_key, "ashlar.lost-locks", flag, process, neutral)

/// In an ENTRYLK on a directory, with the value 1: distribute sends the request to every subvolume
/// that it can reach, and fails only without the first. The key does not leave the client.
ASHLAR_KEY(cluster, all_subvolumes_key, "ashlar.lock-all-subvolumes", flag, process, neutral)

/// In an FSTAT, with the value 1: the caller has taken a lock that replicate does not associate
/// with this file, and needs the changes of its last holder. Replicate therefore finds out again
/// which replicas are good. Bricks do not use the key.
ASHLAR_KEY(cluster, after_lock_key, "ashlar.after-lock", flag, process, neutral)

/// The domain of an EntrylkContention with which a replica or disperse set reports that one of its
/// bricks has connected. That brick would miss every change that relies on an older lock, so a
/// translator that caches such locks releases them.
ASHLAR_NAME(cluster, brick_connected_domain, "ashlar.brick-connected", none, process, neutral)

/// In an ENTRYLK on the root, with the value 1: the lock is on the root of the volume, even if the
/// client has mounted a subdirectory.
ASHLAR_KEY(shard, volume_root_key, "ashlar.volume-root", flag, request, neutral)

// --- Delegations (protocol/delegation.h) ---------------------------------------------------------

/// In a RENEW: the delegations that the client returns. In the reply: those that are recalled.
ASHLAR_KEY(delegation, ids_key, "ashlar.delegation.ids", bytes, both, neutral)
/// In a RENEW: the client returns everything and needs no lease.
ASHLAR_KEY(delegation, last_key, "ashlar.delegation.last", flag, request, neutral)
/// In the reply to a RENEW or an ACQUIRE, with the value 1.
ASHLAR_KEY(delegation, granted_key, "ashlar.delegation.granted", flag, reply, neutral)

/// Makes a LEASE fop on a directory an ACQUIRE. The value is an id that the client chooses.
ASHLAR_KEY(delegation, id_key, "ashlar.delegation.id", number, request, neutral)
/// In an ACQUIRE: the client wants a write delegation.
ASHLAR_KEY(delegation, write_key, "ashlar.delegation.write", flag, request, writes)
/// In an ACQUIRE: refuse it if the directory has more entries than this.
ASHLAR_KEY(delegation, limit_key, "ashlar.delegation.limit", number, request, neutral)
/// In an ACQUIRE: it is for this subdirectory, which the client is about to create.
ASHLAR_KEY(delegation, new_gfid_key, "ashlar.delegation.new-gfid", gfid, request, writes)
ASHLAR_KEY(delegation, new_name_key, "ashlar.delegation.new-name", text, request, writes)
/// In an ACQUIRE: the client wants a *claim*, which is a write delegation of only the object with
/// this gfid. It is granted even if the object needs heal or is absent, and refused with EAGAIN.
ASHLAR_KEY(delegation, claim_key, "ashlar.delegation.claim", gfid, request, writes)

/// In a LOOKUP or READDIRP: asks for all xattrs for which is_cached_xattr() holds. The brick
/// repeats the key for each object whose xattrs it has returned.
ASHLAR_KEY(delegation, xattrs_key, "ashlar.delegation.xattrs", number, both, neutral)
/// In an UNLINK: fail with ESTALE unless the name leads to this gfid.
ASHLAR_KEY(delegation, expected_key, "ashlar.delegation.expected", gfid, request, neutral)

/// In the reply to a RENEW: the number under which the brick keeps the sender's delegations. In a
/// RENEW: the sender is that holder's next graph, whose fops need not wait for those delegations.
ASHLAR_KEY(generation, holder_key, "ashlar.delegation.holder", number, both, neutral)

/// In the reply to the fop, with the id of the delegation. After a refusal, a MKDIR is carried out
/// all the same, and a listing is empty.
ASHLAR_KEY(delegation::attached, granted_id_key, "ashlar.delegation.granted-id", number, reply,
           neutral)
ASHLAR_KEY(delegation::attached, refused_id_key, "ashlar.delegation.refused-id", number, reply,
           neutral)

/// After a grant, the brick looks the listed directory up. This is a prefix for the keys of that
/// LOOKUP and of its reply.
ASHLAR_NAME(delegation::attached, lookup_prefix, "ashlar.delegation.lookup.", any, both, neutral)
/// In the reply to the listing: the attributes that the LOOKUP has found.
ASHLAR_KEY(delegation::attached, stat_key, "ashlar.delegation.stat", iatt, reply, neutral)

/// In a RENEW, with the value 1: the brick may grant this client a read delegation although objects
/// need heal, provided that the ACQUIRE is attached to a listing. The reply has a GrantReport.
ASHLAR_KEY(delegation, wants_reports_key, "ashlar.delegation.wants-reports", flag, request, neutral)
/// In that reply: the fields of the GrantReport.
ASHLAR_KEY(delegation, entries_key, "ashlar.delegation.entries", number, reply, neutral)
ASHLAR_KEY(delegation, unsettled_key, "ashlar.delegation.unsettled", bytes, reply, neutral)
ASHLAR_KEY(delegation, needs_heal_key, "ashlar.delegation.needs-heal", flag, reply, neutral)

/// In any fop: the fields of an Agreement.
ASHLAR_KEY(delegation, since_key, "ashlar.agreed-since", number, process, neutral)
ASHLAR_KEY(delegation, until_key, "ashlar.agreed-until", number, process, neutral)

/// In the xdata of a reply, with the value 1: a delegation does not show that it stays valid.
ASHLAR_KEY(delegation, uncacheable_key, "ashlar.uncacheable", flag, process, neutral)
