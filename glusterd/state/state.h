// ClusterState: the desired configuration of the cluster, as a value that commands change without
// any I/O. See docs/internals/glusterd.md.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "core/gfid.h"
#include "glusterd/state/command_error.h"
#include "glusterd/state/commands.h"
#include "glusterd/state/key_values.h"
#include "glusterd/state/snapshot.h"
#include "volfiles/volume.h"

namespace ashlar::glusterd {

/// The highest op-version that this release supports. A new cluster starts with it.
inline constexpr std::uint32_t op_version_max = 100000;
/// The pool version of this release; see pool_version.h.
inline constexpr std::uint32_t pool_version_max = 8;

/// A volume, with the additional data that its files contain. The member names are JSON field names
/// in journals. Do not rename them.
struct VolumeRecord {
  Volume volume;
  /// Keys of volume.options, newest first: the order of `volume info` and of `info`.
  std::vector<std::string> option_order = {};
  /// Lines of brick files that only snapshots use, by brick_name(). They are written back
  /// unchanged.
  std::map<std::string, KeyValues> brick_extras = {};
  /// In the order in which they were first set.
  QuotaLimits quota_limits = {};
  /// False while quota is disabled, and until the limits that GlusterFS has set are imported.
  bool has_quota_limits = false;
  Georep georep = {};

  friend bool operator==(const VolumeRecord&, const VolumeRecord&) = default;
};

/// Another node of the pool, as listed in the directory peers/.
struct Peer {
  Gfid uuid;
  std::uint32_t state = 0;
  std::vector<std::string> hostnames;
  std::uint32_t pool_version = pool_version_max;  // known only for a member of this node's pool

  friend bool operator==(const Peer&, const Peer&) = default;
};

/// The parts of the configuration that a command changed, for the store and for listeners.
struct Change {
  std::vector<std::string> volumes;  // created, changed or deleted
  bool cluster_options = false;
  bool identity = false;  // uuid or op-version
  bool peers = false;
  bool snapshots = false;
  bool settings = false;
  bool is_from_pool = false;  // committed by the pool: this node must update its bricks
  std::string message;        // text to print in addition to "success"

  bool is_empty() const {
    return volumes.empty() && !cluster_options && !identity && !peers && !snapshots && !settings;
  }
  /// Merges the changed parts of `other` into this change.
  void add(const Change& other);
};

/// The cluster's configuration. Copies are independent; equal states and equal commands give equal
/// states, so that it can be replicated.
struct ClusterState {
  Gfid node;
  std::uint32_t op_version = op_version_max;
  std::map<std::string, VolumeRecord> volumes;
  KeyValues options;  // of `volume set all`, newest first
  std::uint64_t options_version = 0;
  std::vector<Peer> peers;
  std::map<std::string, std::uint32_t> snapshots;  // number of GlusterFS's snapshots, by volume
  /// The names of the snapshots whose records each node must remove from snaps/.
  std::set<std::string> deleted_snapshots;
  SnapshotCatalog snapshot_catalog = {};
  PoolSettings settings = {};

  /// Applies the command. On error it changes nothing and returns GlusterFS's text.
  Outcome<Change> apply(const Command& command);

  const VolumeRecord* find(std::string_view volume) const;
  /// errors  "Volume V does not exist"
  Outcome<const VolumeRecord*> get(std::string_view volume) const;
  /// This node's bricks and spares of the volume with that id.
  std::vector<Brick> local_directories(const Gfid& volume_id) const;
};

/// Runs the checks of CreateVolume without changing the state.
Outcome<Change> check_create(const ClusterState& state, const CreateVolume& command);

/// "HOST:/path".
std::string brick_name(const Brick& brick);

/// The sentence that tells an administrator how to remove the volume's thin arbiter.
std::string thin_arbiter_advice(const Volume& volume);

/// Returns the name of the brick's file, which `info` refers to: "solo:-a-b" for "solo:/a/b".
std::string brick_file_name(const Brick& brick);

/// Sets or removes a volume option and keeps `option_order` up to date.
void set_option(VolumeRecord& record, const std::string& key, const std::string& value);
void drop_option(VolumeRecord& record, const std::string& key);

/// Computes op_version and client_op_version from the options in use.
void update_op_versions(VolumeRecord& record);
/// Raises the version of a volume that a command has changed, and updates its op-versions.
void finish_change(VolumeRecord& record);

/// The option cluster.spare-after; zero if bricks are not replaced automatically.
std::chrono::seconds spare_after(const Volume& volume);

/// The volume's spare with that "HOST:/path".
Outcome<Brick> find_spare(const ClusterState& state, const std::string& volume,
                          const std::string& name);

/// The options of gluster-eventsapi, with the defaults of those that are not set.
std::map<std::string, std::string> event_options_of(const PoolSettings& settings);
/// errors  the token or the secret is too long, or has a character that is not printable
Outcome<Void> check_credentials(const Webhook& webhook);

/// The brick of `volume` with that "HOST:/path", or nullptr.
const Brick* find_brick(const Volume& volume, std::string_view name);

/// Whether the recycle bin is on.
bool keeps_deletions(const Volume& volume);

}  // namespace ashlar::glusterd
