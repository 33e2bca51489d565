// Announces this process's level in a handshake, and determines the kind of its peer.
#pragma once

#include <optional>

#include "core/dict.h"
#include "protocol/keys.h"
#include "protocol/peer_kind.h"
#include "protocol/previous_release.h"

namespace ashlar::peer_level {

inline void add_to_request(Dict& request) {
  request.set_int(handshake_keys::level, protocol_level);
  previous_release::add_client_flags(request);
}

inline void add_to_reply(const Dict& request, Dict& reply) {
  reply.set_int(handshake_keys::level, protocol_level);
  previous_release::add_brick_flags(request, reply);
}

/// These three return nothing for a peer that must be refused.
constexpr std::optional<PeerKind> kind_at(std::int64_t level) {
  if (level >= protocol_level) return PeerKind::current;
  return level == protocol_level - 1 ? std::optional(PeerKind::previous) : std::nullopt;
}

inline std::optional<PeerKind> kind_of_client(const Dict& request) {
  const std::optional<std::int64_t> level = request.get_int(handshake_keys::level);
  return level ? kind_at(*level) : previous_release::kind_of_client(request);
}

inline std::optional<PeerKind> kind_of_brick(const Dict& reply) {
  const std::optional<std::int64_t> level = reply.get_int(handshake_keys::level);
  return level ? kind_at(*level) : previous_release::kind_of_brick(reply);
}

}  // namespace ashlar::peer_level
