// Lets disperse ask the translator that owns a file's descriptor for a sync when it is closed.
#pragma once

#include "core/dict.h"
#include "core/keys.h"

namespace ashlar::cluster {

inline constexpr KeyName sync_at_close_key{"ashlar.unsynced.fate"};

/// For the reply to a WRITE through an anonymous descriptor, which gets no FLUSH: the data has no
/// spare fragment, so the caller must sync it before it acknowledges a close.
inline void request_sync_at_close(Dict& reply) { reply.set_int(sync_at_close_key, 1); }

inline bool needs_sync_at_close(const Dict& reply) { return reply.contains(sync_at_close_key); }

}  // namespace ashlar::cluster
