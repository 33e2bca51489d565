// The requests with which one brick of a replica 2 set gets the right to serve alone. See
// docs/internals/two-replicas.md.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "core/keys.h"
#include "core/result.h"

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
/// Whether the error is the answer of a brick of GlusterFS or of an earlier release.
inline bool is_unknown_request(Errno error) {
  return error == Errno::nosys || error == Errno::opnotsupp || error == Errno::perm;
}

/// In a request for a hold: the client needs the brick alone, which then takes the lead if it can.
inline constexpr KeyName is_needed{"ashlar.lead.needed"};
/// In a request for a hold: the client has held the partner's lead this many milliseconds ago.
inline constexpr KeyName partner_led_ms{"ashlar.lead.partner-led-ms"};
/// Identifies one uninterrupted period in which the brick leads.
inline constexpr KeyName term{"ashlar.lead.term"};
/// In the reply to that request: only holds keep the partner waiting.
inline constexpr KeyName is_awaited{"ashlar.lead.awaited"};

// The state of a brick. Each flag is either 1 or absent.

/// The brick has met a partner that follows these rules. Until then it serves any client alone.
inline constexpr KeyName is_paired{"ashlar.lead.paired"};
/// The brick serves only the clients that also reach its partner.
inline constexpr KeyName is_waiting{"ashlar.lead.waiting"};
/// The brick leads or has led, and has not declared its partner current since.
inline constexpr KeyName has_led{"ashlar.lead.has-led"};
/// An administrator has made the brick lead, and has accepted the loss of changes.
inline constexpr KeyName is_forced{"ashlar.lead.forced"};
/// The partner runs a release that does not follow these rules.
inline constexpr KeyName has_older_partner{"ashlar.lead.older-partner"};
/// The seconds since the brick started or last heard from its partner; absent without a partner.
inline constexpr KeyName silence{"ashlar.lead.silence"};

/// In .glusterfs/unlink, which GlusterFS and earlier releases empty when they start.
inline constexpr std::string_view mark_name = "ashlar-lead";

/// The advice for a brick that waits for a partner which is down.
inline std::string remedy(std::string_view volume, std::string_view brick) {
  return "Start the other brick of its set. If that one is lost, 'gluster volume heal " +
         std::string(volume) + " force-lead " + std::string(brick) +
         "' ends the wait, and gives up the changes that only the other brick has";
}

}  // namespace ashlar::lead
