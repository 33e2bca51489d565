// Lets disperse ask the translator that owns a file's descriptor for a sync when it is closed.
#pragma once

#include <cstdint>

#include "protocol/cluster/unsynced_changes.h"

namespace ashlar::cluster {

/// For the reply to a WRITE through an anonymous descriptor, which gets no FLUSH: the data has no
/// spare fragment, so the caller must sync it before it acknowledges a close.
inline void request_sync_at_close(Dict& reply) {
  reply.set_int(unsynced::fate_key, static_cast<std::int64_t>(unsynced::Fate::at_risk));
}

inline bool needs_sync_at_close(const Dict& reply) { return reply.contains(unsynced::fate_key); }

}  // namespace ashlar::cluster
