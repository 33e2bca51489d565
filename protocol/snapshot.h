// The requests with which glusterd has a running brick copy itself, for a snapshot or a clone, and
// the places of the copies. See docs/internals/snapshots.md.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

#include "core/gfid.h"
#include "protocol/keys.h"

namespace ashlar::capture {

// --- Places -------------------------------------------------------------------------------------

/// Directories in .glusterfs. Each copy in them is a complete brick directory.
inline constexpr std::string_view snapshots_directory = "snaps", clones_directory = "clones";
/// A copy has this suffix until it is complete and synced.
inline constexpr std::string_view unfinished_suffix = ".part";

inline std::string snapshot_path(const std::string& brick, const Gfid& id) {
  return brick + "/.glusterfs/" + std::string(snapshots_directory) + '/' + id.text();
}
/// `brick` is the brick of which the snapshot was taken.
inline std::string clone_path(const std::string& brick, const Gfid& id) {
  return brick + "/.glusterfs/" + std::string(clones_directory) + '/' + id.text();
}

/// The xattrs that a copy keeps of an object whose xattrs cannot be listed. The request `prepare`
/// adds the names that depend on the volume.
// clang-format off
inline constexpr auto essential_xattrs = std::to_array<const char*>({
    "security.capability", "security.selinux", "system.posix_acl_access",
    "system.posix_acl_default", "trusted.afr.dirty", "trusted.bit-rot.bad-file",
    "trusted.ec.config", "trusted.ec.dirty", "trusted.ec.size", "trusted.ec.synced",
    "trusted.ec.version", "trusted.gfid", "trusted.glusterfs.dht",
    "trusted.glusterfs.dht.commithash", "trusted.glusterfs.dht.linkto", "trusted.glusterfs.dht.mds",
    "trusted.glusterfs.dht.move", "trusted.glusterfs.enforce-mandatory-lock",
    "trusted.glusterfs.mdata", "trusted.glusterfs.selinux", "trusted.glusterfs.shard.block-size",
    "trusted.glusterfs.shard.file-size", "trusted.glusterfs.shard.reach",
    "trusted.glusterfs.sums.stime", "trusted.glusterfs.volume-id", "trusted.reten_state",
    "trusted.start_time", "trusted.worm_file"});
// clang-format on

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
/// `prepare` may also have `keep_free`, a percentage of the file system that the copy must leave
/// free, and `volume_xattrs`, further essential_xattrs separated by blanks. A reply has `warning`
/// if the copy lacks something.
///
/// On a dispersed volume, glusterd also sends `watch` twice before `pause`, whose reply then has
/// the ids of the brick's recent `changes` and `late_changes`. `catch-up` lets the changes with the
/// ids in its `changes` pass the pause, and its reply counts in `changes_owed` those that did not.
///
/// A clone is the capture of the bricks of an active snapshot, with a clone_path() as `directory`.
inline constexpr const char* action = "snapshot";

namespace requests {
inline constexpr const char *prepare = "prepare", *pause = "pause", *resume = "resume",
                            *status = "status", *abort = "abort", *watch = "watch",
                            *catch_up = "catch-up";
}
/// A brick that has restarted answers `done` if the directory exists, and otherwise `failed`.
namespace states {
inline constexpr const char *prepared = "prepared", *paused = "paused", *copying = "copying",
                            *done = "done", *failed = "failed";
}

/// The capture fails, and changes continue, if the next request does not arrive in time.
inline constexpr std::chrono::seconds prepared_max{60}, paused_max{5};
/// How long `catch-up` waits for its changes.
inline constexpr std::chrono::milliseconds catch_up_max{500};

// --- Within a brick -----------------------------------------------------------------------------

/// An IPC that passes glusterd's request through features/locks to storage/posix.
inline constexpr std::uint32_t control_ipc = 0x41534e01;
namespace fields {
inline constexpr KeyName request{"request"}, directory{"directory"}, volume_id{"volume_id"},
    state{"state"}, error{"error"}, files{"files"}, bytes{"bytes"},
    files_estimate{"files_estimate"}, keep_free{"keep_free"}, volume_xattrs{"volume_xattrs"},
    warning{"warning"}, changes{"changes"}, late_changes{"late_changes"},
    changes_owed{"changes_owed"};
}

/// An IPC from features/locks to storage/posix while changes are paused. Its xdata describes an
/// xattrop that the brick would apply if the holder of a lock died now: the fields below, and the
/// xattrs with their operands. The copy gets that xattrop.
inline constexpr std::uint32_t mark_ipc = 0x41534e02;
namespace fields {
inline constexpr KeyName gfid{"gfid"}, changed_name{"changed_name"};
}

}  // namespace ashlar::capture

// Further requests of a capture, which features/name-records answers. They
// precede `pause`, so that the copies have no undecided change of names.
namespace ashlar::capture::requests {

/// Holds new changes of names back until `resume`, `abort` or `release-names`. The reply has the
/// IDs of the undecided ones in `changes`, separated by blanks.
inline constexpr const char* hold_names = "hold-names";
/// Admits the changes in `changes`, and waits briefly until none is undecided.
inline constexpr const char* finish_names = "finish-names";
inline constexpr const char* release_names = "release-names";

}  // namespace ashlar::capture::requests
