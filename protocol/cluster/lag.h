// The messages by which clients leave a brick behind that is silent or whose disk is stalled, and
// by which a brick disconnects a client that has vanished. See docs/internals/lagging-bricks.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "core/fiber.h"
#include "core/keys.h"

namespace ashlar::lag {

/// The option of protocol/client and protocol/server, and its default in seconds.
inline constexpr const char* timeout_option = "ashlar.lag-timeout";
inline constexpr std::int64_t default_timeout_s = 5;
/// A pause that is shorter than the ping timeout must cost no error, no lock and no file.
inline constexpr std::int64_t default_ping_timeout_s = 42;

/// Whether a process with this --process-name serves no application, and repeats the work that a
/// lost connection has interrupted. Only such a client is disconnected after the lag timeout.
inline bool repeats_its_work(std::string_view process_name) {
  return process_name == "glustershd" || process_name == "rebalance";
}

// --- In the handshake, with the value 1 unless stated --------------------------------------------

/// In the request: the client can continue without this brick, and accepts notices. In the reply:
/// the brick sends notices and answers check_ipc.
inline constexpr KeyName notices{"ashlar.lag.notices"};
/// In the request: the brick may refuse the client while its disk is stalled.
inline constexpr KeyName may_refuse{"ashlar.lag.may-refuse"};
/// In the request: the brick may disconnect the client after the lag timeout. All clients of 0.3.0
/// send it, so the brick also requires repeats_its_work().
inline constexpr KeyName answers_pings{"ashlar.lag.answers-pings"};
/// In the request: the client answers pings. The value is its ping timeout in seconds, after which
/// the brick may disconnect it, or 0.
inline constexpr KeyName ping_timeout{"ashlar.lag.ping-timeout"};
/// In the request: the client has worked without this brick. In a notice: a client has returned or
/// has vanished, so the heal daemon is to read the indices. protocol/client passes that on to its
/// parent as the xdata of a CacheInvalidation.
inline constexpr KeyName heal_due{"ashlar.lag.heal-due"};

// --- Ending the session on a brick that a client can no longer reach -----------------------------

/// In the handshake's request: a random number, which the client reveals to others only after it
/// has closed the connection. In check_ipc it asks the brick to end the session with that number.
inline constexpr KeyName session{"ashlar.lag.session"};
/// In check_ipc and in a notice, together with `session`: the name of the protocol/client that has
/// closed that session. The brick passes both to its clients, which may still reach that brick.
inline constexpr KeyName left_brick{"ashlar.lag.left-brick"};

// --- From a brick to its clients -----------------------------------------------------------------

/// The callback that carries a notice. Its argument is a dictionary, like that of SETVOLUME. A
/// brick that has stopped reading a connection sends notices to show that it is alive.
inline constexpr std::uint32_t notice_procedure = 101;
/// In a notice and in the refusal of a SETVOLUME, with the value 1: the brick's disk is stalled.
inline constexpr KeyName is_stalled{"ashlar.lag.stalled"};
/// In a notice, with the value 1: a brick may be failing, so the client is to check all its bricks.
/// In check_ipc it asks the brick to send such a notice to its clients.
inline constexpr KeyName alert{"ashlar.lag.alert"};

// --- Requests ------------------------------------------------------------------------------------

/// From a client. It succeeds as soon as the brick's disk has completed a write.
inline constexpr std::uint32_t check_ipc = 0x414c4701;
/// In check_ipc: asks for this many entries of the heal index, or at least `pending_min`. The reply
/// has their gfids as text under this key, and recovery_keys::unverified_since if the brick is
/// unverified. In a lookup: the client reads only the heal counters, so no delegation is recalled.
inline constexpr KeyName pending{"ashlar.lag.pending"};
/// Bricks of 0.3.0 return a few more than `pending_min` entries, whatever the client asks for.
inline constexpr std::int64_t pending_min = 30, pending_max = 10'000;
/// In that reply, with the value 1: the index has no further entries.
inline constexpr KeyName is_whole_index{"ashlar.lag.whole-index"};
/// In the reply to a check_ipc from the brick's own process: the uids of the clients that have not
/// answered a ping within a second, each followed by a newline.
inline constexpr KeyName silent_clients{"ashlar.lag.silent-clients"};

/// From protocol/server to storage/posix, which replies when its disk has completed a write.
inline constexpr std::uint32_t probe_disk_ipc = 0x414c4702;
/// From protocol/server to features/locks. It succeeds if the calling client has no POSIX lock, and
/// still holds a lock for which it got a contention notice.
inline constexpr std::uint32_t blocks_others_ipc = 0x414c4703;

/// From replicate or disperse to protocol/client, which does not send them on. The first closes the
/// connection if the brick is still lagging. The second asks for a connection at once, whatever the
/// state of the brick, because the set has no quorum without it.
inline constexpr std::uint32_t leave_ipc = 0x414c4704, return_ipc = 0x414c4705;

// --- From protocol/client to its parent, as the xdata of a CacheInvalidation ---------------------

/// The value is a State. The report is repeated for as long as the state lasts.
inline constexpr KeyName state{"ashlar.lag.state"};
enum class State : std::uint8_t {
  silent,
  stalled,
  away,  ///< The client is not connected, because the brick has refused it during a stall.
};
/// Accompanies `state`: the timeout in seconds.
inline constexpr KeyName timeout{"ashlar.lag.timeout"};

}  // namespace ashlar::lag
