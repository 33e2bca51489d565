// The keys of the handshake, and those with which a client and a brick keep a connection in order.

// --- The handshake -------------------------------------------------------------------------------

/// In the request and in the reply: the sender's protocol_level. GlusterFS sends none.
ASHLAR_KEY(handshake_keys, level, "ashlar.level", number, both, neutral)

// Keys with which a brick describes itself in its reply to SETVOLUME. GlusterFS's bricks send none
// of them, and GlusterFS's clients ignore them. See docs/internals/reconnect.md.

/// With the value 1: the brick has ended this client's earlier sessions, so none of their requests
/// can still take effect.
ASHLAR_KEY(handshake_keys, fenced, "ashlar.fenced", flag, reply, neutral)
/// The boot id of the brick's host, as text. A client with the same boot id runs on that host. For
/// a brick without a cache epoch, a new boot id means that unsynced writes may be lost.
ASHLAR_KEY(handshake_keys, boot_id, "ashlar.boot-id", text, reply, neutral)
/// In the request, with the value 1: the client has files to reopen, and sends a SET_LK_VER when it
/// has reopened them and reclaimed their locks.
ASHLAR_KEY(handshake_keys, reopens, "ashlar.reopens", flag, request, neutral)

// The keys with which a brick checks the volfile of a client (docs/internals/generations.md).

/// An option of protocol/server and of protocol/client, which sends it in SETVOLUME: the brick that
/// is meant. A brick that logs in to another one sends it too. See protocol/brick/brick_id.h.
ASHLAR_KEY(handshake_keys, brick_id, "ashlar.brick-id", text, request, neutral)

/// An option of protocol/server and of protocol/client, which sends it in SETVOLUME: the
/// translators above the brick, as text.
ASHLAR_KEY(handshake_keys, place, "ashlar.place", text, request, neutral)
/// In a refusal, with the value 1: the two texts differ.
ASHLAR_KEY(handshake_keys, is_misplaced, "ashlar.place", flag, reply, neutral)

/// In the reply to SETVOLUME: the brick's time in nanoseconds. In a LOOKUP or a WRITE, with the
/// value 1: asks for that time in the reply. See protocol/fops/server_clock.h.
ASHLAR_KEY(handshake_keys, server_time, "ashlar.server-time", number, both, neutral)

// How a client and a brick agree on checksums of RPC records. See docs/internals/wire-protocol.md.

/// In the dictionary of SETVOLUME, with the value 1: the client accepts checksums. A brick that
/// agrees sends them from its reply on, and the client does so once it has received one.
ASHLAR_KEY(handshake_keys, record_checksums, "ashlar.crc", flag, request, neutral)

// The keys with which a client that resumes a mount makes the bricks fence its predecessors. They
// are options of protocol/client, which sends them with SETVOLUME. See
// docs/internals/client-restart.md.

/// A random text that all clients of one mount share.
ASHLAR_KEY(mount_keys, token, "ashlar.mount-token", text, request, neutral)
/// A number that grows each time that the mount is resumed. The brick ends the sessions that have
/// the same token and a smaller number before it answers.
ASHLAR_KEY(mount_keys, epoch, "ashlar.mount-epoch", number, request, neutral)

// How protocol/client tells its parent why a descriptor is bad.

/// In an EBADFD: the descriptor cannot be reopened because the brick lacks the file. Without this
/// key, the descriptor has lost a lock on that brick.
ASHLAR_KEY(missing_file, key, "ashlar.file-is-missing", flag, process, neutral)

// --- The xdata of glusterd's reply to GETSPEC (docs/internals/generations.md) --------------------

/// The other nodes of the pool: HOST:PORT and a blank for each. GlusterFS's mounts read it too.
ASHLAR_KEY(getspec_keys, other_servers, "cluster.brick-vol-servers", text, reply, neutral)
/// With the value 1: the volume is started, so bricks that do not answer may be about to.
ASHLAR_KEY(getspec_keys, is_started, "ashlar.is-started", flag, reply, neutral)
/// In the reply to SETVOLUME or GETSPEC: why the volume does not admit this host, and the remedy.
ASHLAR_KEY(handshake_keys, refusal, "ashlar.refusal", text, reply, neutral)

// --- The caller of a request ---------------------------------------------------------------------

/// In a request: all supplementary groups of a caller that has more than a credential can hold, as
/// XDR unsigned integers.
ASHLAR_KEY(caller_keys, groups, "ashlar.groups", bytes, request, read_only)

/// In a request: the Call::id of a sampled request.
ASHLAR_KEY(trace, context, "ashlar.trace", number, request, read_only)

// --- The request log (protocol/recovery/request_log_keys.h) --------------------------------------

/// In a SETVOLUME request, with the value 1: the client wants its requests to be logged. In the
/// reply: a number that stays the same for as long as the brick keeps this client's entries.
ASHLAR_KEY(request_log, token, "ashlar.request-log", number, both, neutral)

/// In an append or a change of names: the brick logs the outcome under this number. The entry
/// replaces the client's previous one whose number has the same remainder modulo `slots`.
ASHLAR_KEY(request_log, number, "ashlar.request-number", number, request, neutral)

/// A virtual xattr of the root. The GETXATTR carries `number`, and the value is an Outcome.
ASHLAR_KEY(request_log, outcome, "ashlar.request-outcome", number, virtual_xattr, neutral)
/// In that reply, for an append that was applied: where it began, and how many bytes it wrote.
ASHLAR_KEY(request_log, offset, "ashlar.request-offset", number, reply, neutral)
ASHLAR_KEY(request_log, written, "ashlar.request-written", number, reply, neutral)

// --- The generation of a volume's bricks (protocol/cluster/generation.h) -------------------------

/// An option of protocol/client and of protocol/server, with Generation::text() as its value. A
/// brick also sends its own in the reply to SETVOLUME and in a notice.
ASHLAR_KEY(generation, key, "ashlar.generation", text, reply, neutral)
/// Accompanies a brick's generation: the latest one that the brick has had for longer than `grace`.
ASHLAR_KEY(generation, overdue, "ashlar.generation-overdue", text, reply, neutral)

/// protocol/client reports a newer generation to the owner of its graph as a CacheInvalidation that
/// has `key`, and the brick's host under this key.
ASHLAR_KEY(generation, host, "ashlar.generation-host", text, process, neutral)

/// In a SETVOLUME request: the names of the graph's protocol/client translators, separated by
/// spaces. Unlike the generation, they cannot change during a connection.
ASHLAR_KEY(late_clients, graph_bricks, "ashlar.graph-bricks", text, request, neutral)
/// In a SETVOLUME request: the number of bricks in the replica set, without a thin arbiter.
ASHLAR_KEY(late_clients, replica_count, "ashlar.replica-count", number, request, neutral)
/// An xattr of the brick's root: the bricks of its set, and when they were added.
ASHLAR_KEY(late_clients, replicas_xattr, "trusted.ashlar.replicas", text, stored, neutral)
/// In the reply to `query_ipc`: the address of a client that lacks a brick.
ASHLAR_KEY(late_clients, address, "ashlar.late-client", text, reply, neutral)

/// A virtual xattr that protocol/server answers within its own process: 1 if the seal is set.
ASHLAR_KEY(seal, is_set, "ashlar.is-sealed", number, process, neutral)

// --- Lagging bricks (protocol/cluster/lag.h) -----------------------------------------------------

/// In a SETVOLUME request: the client can continue without this brick, and accepts notices.
ASHLAR_KEY(lag, notices, "ashlar.lag.notices", flag, request, neutral)
/// In the request: the brick may refuse the client while its disk is stalled.
ASHLAR_KEY(lag, may_refuse, "ashlar.lag.may-refuse", flag, request, neutral)
/// In the request: the brick may disconnect the client after the lag timeout.
/// See repeats_its_work().
ASHLAR_KEY(lag, answers_pings, "ashlar.lag.answers-pings", flag, request, neutral)
/// In the request: the client answers pings. The value is its ping timeout in seconds, after which
/// the brick may disconnect it, or 0.
ASHLAR_KEY(lag, ping_timeout, "ashlar.lag.ping-timeout", number, request, neutral)
/// In the request: the client has worked without this brick. In a notice: a client has returned or
/// has vanished, so the heal daemon is to read the indices. protocol/client passes that on to its
/// parent as the xdata of a CacheInvalidation.
ASHLAR_KEY(lag, heal_due, "ashlar.lag.heal-due", flag, both, neutral)

/// Ends the session on a brick that a client can no longer reach.
/// In the handshake's request: a random number, which the client reveals to others only after it
/// has closed the connection. In check_ipc it asks the brick to end the session with that number.
ASHLAR_KEY(lag, session, "ashlar.lag.session", number, both, neutral)
/// In check_ipc and in a notice, together with `session`: the name of the protocol/client that has
/// closed that session. The brick passes both to its clients, which may still reach that brick.
ASHLAR_KEY(lag, left_brick, "ashlar.lag.left-brick", text, both, neutral)

/// In a notice and in the refusal of a SETVOLUME, with the value 1: the brick's disk is stalled.
ASHLAR_KEY(lag, is_stalled, "ashlar.lag.stalled", flag, reply, neutral)
/// In a notice, with the value 1: a brick may be failing, so the client is to check all its bricks.
/// In check_ipc it asks the brick to send such a notice to its clients.
ASHLAR_KEY(lag, alert, "ashlar.lag.alert", flag, both, neutral)

/// In check_ipc: asks for this many entries of the heal index, or at least `pending_min`. The reply
/// has their gfids as text under this key, and recovery_keys::unverified_since if the brick is
/// unverified.
ASHLAR_KEY(lag, pending, "ashlar.lag.pending", number, both, neutral)
/// In a lookup: the client reads only the heal counters, so no delegation is recalled.
ASHLAR_KEY(lag, reads_counters, "ashlar.lag.pending", flag, request, neutral)
/// In the reply with `pending`, with the value 1: the index has no further entries.
ASHLAR_KEY(lag, is_whole_index, "ashlar.lag.whole-index", flag, reply, neutral)
/// In the reply to a check_ipc from the brick's own process: the uids of the clients that have not
/// answered a ping within a second, each followed by a newline.
ASHLAR_KEY(lag, silent_clients, "ashlar.lag.silent-clients", text, process, neutral)

/// From protocol/client to its parent, as the xdata of a CacheInvalidation. The value is a State.
/// The report is repeated for as long as the state lasts.
ASHLAR_KEY(lag, state, "ashlar.lag.state", number, process, neutral)
/// Accompanies `state`: the timeout in seconds.
ASHLAR_KEY(lag, timeout, "ashlar.lag.timeout", number, process, neutral)

// --- Quality of service --------------------------------------------------------------------------

/// A virtual xattr of a brick's root: the percentage of the time for which background work may run.
ASHLAR_KEY(qos, background_share, "ashlar.background-share", number, virtual_xattr, neutral)

/// In the reply to a READ, with the value 1: a limit applies to the caller.
ASHLAR_KEY(qos, limited, "ashlar.qos-limited", flag, reply, neutral)

/// A virtual xattr that protocol/server answers within its process. Each key of the reply is a
/// Rule::subject(), and its value the rule's counts of requests, bytes and delayed requests.
ASHLAR_KEY(qos, counters, "ashlar.qos-counters", text, process, neutral)
