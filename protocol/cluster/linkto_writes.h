// The keys that decide whether a linkto file takes a write (docs/internals/migration.md).
#pragma once

#include "core/keys.h"
#include "core/result.h"

namespace ashlar::linkto_writes {

/// The error of a refused write. It makes every client, also GlusterFS's, look for the file on the
/// other subvolumes and repeat the write there.
inline constexpr Errno refused = Errno::stale;

/// In a WRITE: a linkto file with disposable data must refuse it too. An append carries this key,
/// because it would land in the middle of an incomplete copy.
inline constexpr KeyName not_if_disposable{"ashlar.write-not-if-disposable"};

/// In an append or an XATTROP: each end of a migration and any other linkto file must refuse it. If
/// the request succeeds, every later migration therefore copies its effect.
inline constexpr KeyName not_if_migrating{"ashlar.not-if-migrating"};
/// Succeeds if the brick honors `not_if_migrating`. A set answers for all its bricks that are up.
inline constexpr std::uint32_t support_ipc = 0x414d4701;

/// GlusterFS's keys in a WRITE to the target of a migration, from the migrator and from a client.
inline constexpr KeyName from_migrator{"glusterfs.avoid.overwrite"};
inline constexpr KeyName from_client{"trusted.glusterfs.protect.writes"};

}  // namespace ashlar::linkto_writes
