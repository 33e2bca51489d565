// The key with which a client tells a restarted brick of its earlier writes. See
// docs/internals/write-back-errors.md.
#pragma once

#include "core/keys.h"

namespace ashlar::lost_writes {

/// In an FSYNC or a query: the age in seconds of the client's oldest unsynced change of the file,
/// if it was made on an earlier connection. The brick reports any failed write-back since then.
inline constexpr KeyName unsynced_age_key{"ashlar.lost-writes.unsynced-age"};

}  // namespace ashlar::lost_writes
