// The messages by which clients leave a brick behind that is silent or whose disk is stalled, and
// by which a brick disconnects a client that has vanished. See docs/internals/lagging-bricks.md.
#pragma once

#include <cstdint>
#include <string_view>

#include "core/fiber.h"
#include "protocol/keys.h"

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

// --- From a brick to its clients -----------------------------------------------------------------

/// The callback that carries a notice. Its argument is a dictionary, like that of SETVOLUME. A
/// brick that has stopped reading a connection sends notices to show that it is alive.
inline constexpr std::uint32_t notice_procedure = 101;

// --- Requests ------------------------------------------------------------------------------------

/// From a client. It succeeds as soon as the brick's disk has completed a write.
inline constexpr std::uint32_t check_ipc = 0x414c4701;
/// The bounds of the number of entries that lag::pending asks for.
inline constexpr std::int64_t pending_min = 30, pending_max = 10'000;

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

enum class State : std::uint8_t {
  silent,
  stalled,
  away,  ///< The client is not connected, because the brick has refused it during a stall.
};

}  // namespace ashlar::lag
