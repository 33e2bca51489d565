// Keys with which a write and its sync take one round trip (docs/internals/durable-writes.md).
#pragma once

#include "core/dict.h"
#include "core/keys.h"

namespace ashlar::sync_keys {

/// In a SETVOLUME request, with the value 1: the client wants `write_count` in replies.
inline constexpr KeyName counts_writes{"ashlar.counts-writes"};
/// The number of the connection's writes that had ended. In the reply to a WRITE, it includes that
/// write. In the reply to an FSYNC, it is the number at the start of the sync. A translator that
/// gains nothing from `early` must leave the key out of its reply to a WRITE.
inline constexpr KeyName write_count{"ashlar.write-count"};
/// In an FSYNC, with the value 1: writes to the file are in flight, and another FSYNC will follow
/// them. This one need not cover them, but the brick waits for those that have arrived.
inline constexpr KeyName early{"ashlar.sync-early"};
/// In the error of an FSYNC, with the value 1: the sync has succeeded, and the error is that of the
/// attached XATTROP (compound_keys::count).
inline constexpr KeyName only_step_failed{"ashlar.sync-step-failed"};

/// In an FSYNC, within the client: a number. If an earlier FSYNC had the same number, this one has
/// to cover only the changes that this client has made since.
inline constexpr KeyName series{"ashlar.sync-series"};
/// In an FSYNC, within the client: the owner of a lock that keeps other clients from changing the
/// file's data. Under the same lock, an fdatasync has to cover only this client's changes.
inline constexpr KeyName data_lock{"ashlar.sync-data-lock"};
/// As `data_lock`, for a lock that also covers the attributes, and therefore a full fsync.
inline constexpr KeyName whole_lock{"ashlar.sync-whole-lock"};

}  // namespace ashlar::sync_keys
