// The requests with which one brick of a replica 2 set gets the right to serve alone. See
// docs/internals/two-replicas.md.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "core/result.h"
#include "protocol/keys.h"

namespace ashlar::lead {

/// Gives the client a hold on the brick's lead, or renews its hold. The hold ends with the
/// connection. The reply has `term` unless the brick refuses, and the keys of the brick's state.
inline constexpr std::uint32_t hold_ipc = 0x414c4401;
inline constexpr std::uint32_t release_ipc = 0x414c4402;
/// Returns the keys of the brick's state.
inline constexpr std::uint32_t state_ipc = 0x414c4403;
/// Makes the brick lead although it may lack changes.
inline constexpr std::uint32_t force_ipc = 0x414c4404;

inline bool is_request(std::uint32_t number) { return number >= hold_ipc && number <= force_ipc; }
/// Whether the error is the answer of a brick of GlusterFS.
inline bool is_unknown_request(Errno error) {
  return error == Errno::nosys || error == Errno::opnotsupp || error == Errno::perm;
}

/// In .glusterfs/unlink, which GlusterFS and earlier releases empty when they start.
inline constexpr std::string_view mark_name = "ashlar-lead";

/// The advice for a brick that waits for a partner which is down.
inline std::string remedy(std::string_view volume, std::string_view brick) {
  return "Start the other brick of its set, or repair the link to it. If that one is lost and its "
         "server is off, 'gluster volume heal " +
         std::string(volume) + " force-lead " + std::string(brick) +
         "' ends the wait, and gives up the changes that only the other brick has";
}

/// The warning for a volume whose only witness runs on the server of one of its two bricks.
inline std::string limit_of_two_nodes(std::string_view volume, std::string_view server) {
  return "Volume " + std::string(volume) + " waits if " + std::string(server) +
         " loses power, because that server is also its witness. A third node of any size ends "
         "this limit; add one with 'gluster peer probe'.";
}

}  // namespace ashlar::lead
