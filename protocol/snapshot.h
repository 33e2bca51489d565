// The requests with which glusterd has a running brick copy itself, for a snapshot or a clone, and
// the places of the copies. See docs/internals/snapshots.md.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

#include "core/gfid.h"
#include "core/keys.h"

namespace ashlar::capture {

// --- Places -------------------------------------------------------------------------------------

/// Directories in .glusterfs. Each copy in them is a complete brick directory.
inline constexpr std::string_view snapshots_directory = "snaps", clones_directory = "clones";
/// A copy has this suffix until it is complete and synced.
inline constexpr std::string_view unfinished_suffix = ".part";
/// On .glusterfs: the ID of the snapshot of the last complete restore, as text.
inline constexpr const char* restored_xattr = "trusted.ashlar.restored-from";

inline std::string snapshot_path(const std::string& brick, const Gfid& id) {
  return brick + "/.glusterfs/" + std::string(snapshots_directory) + '/' + id.text();
}
/// `brick` is the brick of which the snapshot was taken.
inline std::string clone_path(const std::string& brick, const Gfid& id) {
  return brick + "/.glusterfs/" + std::string(clones_directory) + '/' + id.text();
}

// --- Requests of glusterd -----------------------------------------------------------------------

/// The `action` of a brick_operation. Every question has `request` and `directory`, the path of the
/// copy. A brick makes one copy at a time. glusterd sends each of the first three requests to all
/// bricks of the volume, and waits for all replies before it sends the next.
///
/// | request | further fields          | effect                                               |
/// |---------|-------------------------|------------------------------------------------------|
/// | prepare | volume_id, is_redundant | creates the empty copy                               |
/// | pause   |                         | holds back changes, and waits for those in progress  |
/// | resume  |                         | lets changes continue, and begins to copy            |
/// | status  |                         | none                                                 |
/// | abort   |                         | ends the capture, if any; the brick removes its work |
///
/// Every reply has `state`, `error` (the cause, if the state is `failed`), `files` and `bytes`
/// (copied so far) and `files_estimate`. `is_redundant` is true on replicated and dispersed
/// volumes, whose bricks refuse while they are unverified. Without `volume_id` the copy has the
/// brick's. `abort` returns when nothing is added to the copy any more; a finished copy stays.
///
/// A clone is the capture of the bricks of an active snapshot, with a clone_path() as `directory`.
inline constexpr const char* action = "snapshot";

namespace requests {
inline constexpr const char *prepare = "prepare", *pause = "pause", *resume = "resume",
                            *status = "status", *abort = "abort";
}
/// A brick that has restarted answers `done` if the directory exists, and otherwise `failed`.
namespace states {
inline constexpr const char *prepared = "prepared", *paused = "paused", *copying = "copying",
                            *done = "done", *failed = "failed";
}

/// The capture fails, and changes continue, if the next request does not arrive in time.
inline constexpr std::chrono::seconds prepared_max{60}, paused_max{5};

// --- Within a brick -----------------------------------------------------------------------------

/// An IPC that passes glusterd's request through features/locks to storage/posix.
inline constexpr std::uint32_t control_ipc = 0x41534e01;
namespace fields {
inline constexpr KeyName request{"request"}, directory{"directory"}, volume_id{"volume_id"},
    state{"state"}, error{"error"}, files{"files"}, bytes{"bytes"},
    files_estimate{"files_estimate"};
}

/// An IPC from features/locks to storage/posix while changes are paused. Its xdata describes an
/// xattrop that the brick would apply if the holder of a lock died now: the fields below, and the
/// xattrs with their operands. The copy gets that xattrop.
inline constexpr std::uint32_t mark_ipc = 0x41534e02;
namespace fields {
inline constexpr KeyName gfid{"gfid"}, changed_name{"changed_name"};
}

}  // namespace ashlar::capture
