// Lets disperse ask the translator that owns a file's descriptor for a sync when it is closed.
#pragma once

#include "core/keys.h"

namespace ashlar::cluster {

/// In the reply to a WRITE through an anonymous descriptor, which gets no FLUSH: the data has no
/// spare fragment, so the caller must sync it before it acknowledges a close.
inline constexpr KeyName sync_at_close_key{"ashlar.sync-at-close"};

}  // namespace ashlar::cluster
