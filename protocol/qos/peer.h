// What protocol/server knows about a client's connection and its limits, and tells others.
#pragma once

#include <string>

#include "core/call.h"
#include "core/slots.h"
#include "protocol/keys.h"

namespace ashlar::qos {

/// In the slots of a Client, at the index of protocol/server.
struct Peer final : Slot {
  std::string host;           ///< The numeric address.
  bool logs_changes = false;  ///< It has asked for a write delegation.
  Nanos recall_ends{0};       ///< Until then, it may be sending its log after a recall.
};

/// Whether the call comes from heal, rebalance or another part of the system. A translator's own
/// request does not count, because an application is usually waiting for it.
inline bool is_background(const Call& call) {
  return call.is_internal() && call.pid != pids::translator;
}

}  // namespace ashlar::qos
