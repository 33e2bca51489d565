// The level of Ashlar's protocol, and the kinds of peer that a process works with
// (docs/internals/protocol-extensions.md).
#pragma once

#include <cstdint>

namespace ashlar {

/// Both sides of SETVOLUME send this number. It rises with each release that extends the protocol.
inline constexpr std::int64_t protocol_level = 6;

/// What the process at the other end of a connection understands.
enum class PeerKind : std::uint8_t {
  glusterfs,  ///< It knows no extension.
  previous,   ///< It knows those of the level before `protocol_level`.
  current,    ///< It knows all. A later release speaks this level too, or ends the connection.
};

constexpr bool is_ashlar(PeerKind kind) { return kind != PeerKind::glusterfs; }

}  // namespace ashlar
