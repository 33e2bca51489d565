// The key with which a migrator waits for other clients' writes. See docs/internals/migration.md.
#pragma once

#include "core/keys.h"

namespace ashlar::cluster {

/// In an FSYNC or FSTAT, with the value 1: the caller's later reads must see each change of the
/// file's data that has reached any replica by now, provided that it is ever acknowledged.
/// Replicate therefore waits for the changes in progress. In a SETATTR, replicate makes the change
/// between two changes of the data on all replicas. Bricks do not use the key.
inline constexpr KeyName await_changes_key{"ashlar.await-changes"};

}  // namespace ashlar::cluster
