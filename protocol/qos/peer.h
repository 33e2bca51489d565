// What protocol/server tells the translators of a brick about a client's connection.
#pragma once

#include <string>

#include "core/call.h"
#include "core/slots.h"

namespace ashlar::qos {

/// In the slots of a Client, at the index of protocol/server.
struct Peer final : Slot {
  std::string host;          ///< The numeric address.
  Nanos unlimited_until{0};  ///< Until then, another client may be waiting for this one.
};

/// Whether the call comes from heal, rebalance or another part of the system.
inline bool is_background(const Call& call) {
  return call.is_internal() && call.pid != pids::no_root_squash;
}

}  // namespace ashlar::qos
