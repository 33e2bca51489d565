// The snapshots and snapshot schedules in the pool's configuration, and the commands that change
// them. See docs/internals/snapshot-management.md.
//
// The member names are JSON field names in journals and peer messages. Do not rename them.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "core/gfid.h"
#include "glusterd/state/key_values.h"
#include "glusterd/state/quota_limit.h"
#include "volfiles/volume.h"

namespace ashlar {
struct VolfileId;
}

namespace ashlar::glusterd {

struct ClusterState;

/// Users see only complete snapshots. In the last two phases, the record remains until the nodes
/// have done the work on all of `pending_bricks`.
enum class SnapshotPhase : std::uint8_t { capturing, complete, restoring, deleting };

struct Snapshot {
  std::string name;
  Gfid id = {};
  std::string description = {};
  std::int64_t created_s = 0;
  /// The volume's name, id, layout and bricks when the snapshot was taken, without its options.
  Volume origin = {};
  bool is_sharded = false;
  bool is_scheduled = false;
  bool is_activated = false;
  SnapshotPhase phase = SnapshotPhase::capturing;
  Gfid coordinator = {};  // the node that runs the capture
  /// If set, the record stands for an unfinished clone of the snapshot with this id. `name` and
  /// `id` are then those of the new volume.
  Gfid clone_of = {};
  std::set<std::string> pending_bricks = {};  // of `origin` and `new_bricks`, as "HOST:/path"
  /// The volume's id before and after the restore.
  Gfid id_before_restore = {};
  Gfid id_after_restore = {};
  /// The bricks of `origin` that were down during the capture, and therefore have no copy.
  std::set<std::string> missing_bricks = {};
  /// During a restore: the bricks that have replaced bricks of `origin`.
  std::vector<Brick> new_bricks = {};
  /// Whether the next two members have the volume's settings at the time of the snapshot.
  bool has_options = false;
  std::map<std::string, std::string> options = {};
  QuotaLimits quota_limits = {};
  /// The bricks whose copies lack changes, because the snapshot was taken before their heal had
  /// ended. Self-heal completes these copies while the snapshot is active.
  std::set<std::string> stale_bricks = {};

  bool is_clone() const { return !clone_of.is_null(); }
  friend bool operator==(const Snapshot&, const Snapshot&) = default;
};

struct SnapshotSchedule {
  std::int64_t interval_s = 0;
  /// How many snapshots to keep, by rule: "last", "hourly", "daily", "weekly" or "monthly".
  std::map<std::string, std::uint32_t> keep = {};
  /// The creation time of the latest scheduled snapshot, even if that has been deleted.
  std::int64_t last_run_s = 0;

  /// Whether the interval that contains `time_s` still lacks its snapshot.
  bool is_due(std::int64_t time_s) const {
    return interval_s > 0 && time_s / interval_s > last_run_s / interval_s;
  }
  friend bool operator==(const SnapshotSchedule&, const SnapshotSchedule&) = default;
};

struct SnapshotCatalog {
  /// Oldest first, except that a restore moves its snapshot to the end.
  std::vector<Shared<Snapshot>> list;
  std::map<std::string, SnapshotSchedule> schedules;  // by volume

  const Snapshot* find(const Gfid& id) const;
  /// The complete snapshot with that name, or nullptr.
  const Snapshot* find(std::string_view name) const;
  /// The complete snapshots of the volume, or of all volumes if the name is empty, oldest first.
  std::vector<const Snapshot*> of(std::string_view volume) const;
  /// The earliest restore that the brick of that volume has not yet carried out, or nullptr.
  const Snapshot* pending_restore(std::string_view volume, const Brick& brick) const;

  friend bool operator==(const SnapshotCatalog&, const SnapshotCatalog&) = default;
};

/// The settings of `snapshot config` that apply to all volumes. As in GlusterFS, they are stored
/// among the cluster's options.
struct SnapshotSettings {
  static constexpr std::uint32_t hard_limit_max = 256;
  explicit SnapshotSettings(const KeyValues& options);

  std::uint32_t hard_limit_of(const Volume& volume) const;
  std::uint32_t soft_limit_of(const Volume& volume) const;

  std::uint32_t hard_limit;
  std::uint32_t soft_percent;
  bool auto_delete;
  bool activate_on_create;
};

namespace snapshot_setting {
inline constexpr const char* hard_limit = "snap-max-hard-limit";
inline constexpr const char* soft_limit = "snap-max-soft-limit";
inline constexpr const char* auto_delete = "auto-delete";
inline constexpr const char* activate_on_create = "snap-activate-on-create";
}  // namespace snapshot_setting

/// The number of the volume's snapshots, including those that GlusterFS took.
std::uint32_t snapshot_count(const ClusterState& state, const std::string& volume);

/// Whether the snapshot's bricks run: it is activated, or scheduled while features.uss is on.
bool is_active(const ClusterState& state, const Snapshot& snapshot);

/// The active snapshots of the volume, oldest first.
std::vector<const Snapshot*> active_snapshots(const ClusterState& state, std::string_view volume);

/// The complete snapshot to which a volfile id belongs, or nullptr. The id is either
/// "/snaps/SNAPSHOT/VOLUME", or has snapshot_volume_name() in place of a volume's name.
const Snapshot* snapshot_of_volfile(const ClusterState& state, const VolfileId& id);

/// The snapshot's id without dashes, which `snapshot info` shows as the name of its volume.
std::string snapshot_volume_name(const Snapshot& snapshot);

/// The directory in which a brick of the origin keeps its part of the snapshot or clone.
std::string snapshot_directory(const Snapshot& snapshot, const Brick& brick);

/// The volume that consists of the copies of a snapshot or clone, without optional features. It has
/// the origin's name, so that its translators have the names that xattrs contain, and the origin's
/// current credentials and access rules. FinishClone depends on the result, so it must not change.
Volume volume_of_copies(const ClusterState& state, const Snapshot& snapshot);

/// The volume that serves the snapshot: volume_of_copies() with the features that reading needs.
Volume snapshot_volume(const ClusterState& state, const Snapshot& snapshot);

/// Whether one of the volume's bricks lies inside a brick of `origin`, as those of a clone do.
bool is_stored_in(const Volume& volume, const Volume& origin);

// --- Commands ------------------------------------------------------------------------------------

/// Records a snapshot, or with `clone_of` a clone, before its capture starts. Of `snapshot.origin`,
/// only the name is used. With `has_options`, the volume's options and limits are filled in.
struct BeginSnapshot {
  Snapshot snapshot;
};

/// Completes a snapshot that all bricks have captured, and deletes those in `expired`.
struct FinishSnapshot {
  Gfid id;
  std::vector<Gfid> expired = {};
  std::set<std::string> stale_bricks = {};
};

/// Creates the volume of a clone that all bricks have captured. EndCapture must follow.
/// options  those that the clone gets in addition to the options of volume_of_copies()
struct FinishClone {
  Gfid id;
  std::string username;
  std::string password;
  std::map<std::string, std::string> options = {};
  std::vector<QuotaLimit> quota_limits = {};
};

/// Deletes a snapshot or clone whose capture is over, unless it was finished.
struct EndCapture {
  Gfid id;
};

/// Deletes a complete snapshot.
struct DropSnapshot {
  Gfid id;
};

struct ActivateSnapshot {
  std::string name;
  bool is_on = false;
};

/// volume_id       the volume's new id
/// refills_bricks  bricks may have been replaced; self-heal fills those that lack the snapshot
struct RestoreSnapshot {
  std::string name;
  Gfid volume_id;
  bool refills_bricks = false;
};

/// Reports that bricks have deleted or restored the snapshot.
/// is_heal  they report instead that their copies are no longer stale
struct FinishSnapshotBricks {
  Gfid id;
  std::vector<std::string> bricks;
  bool is_heal = false;
};

/// volume    empty for the settings of all volumes
/// settings  with the keys of `snapshot_setting`
struct ConfigureSnapshots {
  std::string volume;
  KeyValues settings;
};

/// An interval of 0 removes the volume's schedule.
struct ScheduleSnapshots {
  std::string volume;
  SnapshotSchedule schedule;
};

}  // namespace ashlar::glusterd
