// How a brick reports that it may have lost changes that were not synced, and how the self-heal
// daemon clears that state. docs/reference/durability.md describes the procedure.
#pragma once

#include <cstdint>
#include <optional>

#include "core/dict.h"
#include "core/keys.h"

namespace ashlar::recovery_keys {

/// In the xdata of a LOOKUP, XATTROP or FXATTROP, with any value: asks whether the brick is
/// unverified. An unverified brick sets the key in the xdata of its reply, and of an error, to the
/// time of its last checkpoint in seconds since 1970. Changes after that time may be missing or
/// partly present on it, whatever their xattrs say. Other bricks leave the key out.
inline constexpr KeyName unverified_since{"ashlar.unverified-since"};

/// GETXATTR of `unverified_since` on the brick's root fails with nodata on a verified brick. An
/// unverified brick returns that key and these two: the seconds since the checkpoint by its own
/// clock, and a number that changes whenever the brick finds that it may have lost more. The
/// token is never 0, survives restarts, and accompanies `unverified_since` in every reply.
inline constexpr KeyName age{"ashlar.unverified-age"};
inline constexpr KeyName token{"ashlar.unverified-token"};

/// GETXATTR on the root, for the self-heal daemon: the gfids, 16 bytes each, of the objects that
/// changed on this brick after the checkpoint that `since` and `age` in the xdata describe. The
/// reply has `cursor` when there are more; the next request passes it in its xdata.
inline constexpr KeyName changed_objects{"ashlar.changed-objects"};
inline constexpr KeyName since{"ashlar.changed-since"};
inline constexpr KeyName cursor{"ashlar.changed-cursor"};

/// SETXATTR on the root, for the self-heal daemon. `checkpoint` makes the brick sync its file
/// system. `verified`, with `token` as its value, ends the unverified state; it fails with again
/// when the token is out of date.
inline constexpr KeyName checkpoint{"ashlar.checkpoint"};
inline constexpr KeyName verified{"ashlar.verified"};

/// A brick syncs an object before it answers an XATTROP that begins to blame a replica for it. With
/// this key in the xdata it does not, because the caller makes the blame durable in another way.
inline constexpr KeyName skip_sync{"ashlar.skip-blame-sync"};

/// In the xdata of an error of FSYNC from protocol/client: the brick has synced the file, but had lost
/// earlier changes of this client in a crash.
inline constexpr KeyName earlier_loss{"ashlar.earlier-loss"};

/// Asks for `unverified_since`.
inline void request(Dict& xdata) { xdata.set_int(unverified_since, 1); }
/// Reads `unverified_since` from the xdata of a reply. Empty: the brick is verified.
inline std::optional<std::int64_t> unverified_in(const Dict& xdata) {
  return xdata.get_int(unverified_since);
}

}  // namespace ashlar::recovery_keys

namespace ashlar::cache_epoch_keys {

/// A virtual xattr of any object. Its text stays the same for as long as every acknowledged write
/// is in the page cache or on the disk. It survives a crash of the brick process and an orderly
/// reboot, and changes when the host or the file system goes down under a running brick.
inline constexpr KeyName epoch{"glusterfs.ashlar.cache-epoch"};

/// The xattr of the brick's .glusterfs directory that stores the epoch.
inline constexpr const char* epoch_xattr = "trusted.ashlar.cache-epoch";

}  // namespace ashlar::cache_epoch_keys
