// The RPC program with which the bricks of a replica set fetch parts of payloads from each other,
// and with which two replicas decide on the lead.
#pragma once

#include <chrono>
#include <cstdint>

#include "core/gfid.h"
#include "core/lane.h"
#include "rpc/codec/messages.h"

namespace ashlar::server {

inline constexpr msg::ProgramId relay_program{1634953330, 1};

/// Takes a msg::SetvolumeRequest with the volume's user name and password and with
/// handshake_keys::brick_id, and returns a msg::CommonReply.
inline constexpr std::uint32_t relay_login = 1;
/// Takes a PartId, and returns an error number that is followed by the part.
inline constexpr std::uint32_t relay_fetch = 2;
/// The next three take a msg::SetvolumeRequest and return a msg::CommonReply, each with an encoded
/// message under `lead::message`. This one takes a gfid, and returns the BlameWords of that object.
inline constexpr std::uint32_t relay_blame = 4;
/// Takes and returns a PartnerNotice. Release 0.5.0 has other notices, under the number 3.
inline constexpr std::uint32_t relay_notice = 5;
/// Takes a ForwardedBlame.
inline constexpr std::uint32_t relay_forwarded_blame = 6;

/// The longest wait for a part to arrive from the client, and for the first connection to a brick.
inline constexpr Nanos relay_wait_max = std::chrono::seconds(2);

/// Identifies the part of a payload that one brick has received from the client.
struct PartId {
  Gfid file, token;
  std::uint32_t position = 0;
  friend bool operator==(const PartId&, const PartId&) = default;
};

}  // namespace ashlar::server
