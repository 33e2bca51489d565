// Store: the configuration in glusterd's working directory. The layout is GlusterFS's, so either
// daemon can take the directory over from the other. See docs/internals/glusterd.md.
//
// Each change has one commit point. A volume is created when its complete directory is renamed into
// vols/, changed when its `info` is replaced, and deleted when its directory is renamed into
// trash/. Files derived from `info` (volfiles, then cksum) are written afterwards, and load()
// regenerates them if cksum does not match. A crash therefore leaves the old or the new
// configuration.
//
// In a pool the journal is authoritative and the volume files only mirror it. They are written
// without syncs, and regenerated if a power loss damages them.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "core/log.h"
#include "core/result.h"
#include "glusterd/state/state.h"
#include "glusterd/store/catalog_files.h"
#include "glusterd/store/file_ops.h"

namespace ashlar::glusterd {

/// The port that each local brick keeps, by volume and "HOST:/path". Ports are not replicated.
using BrickPorts = std::map<std::pair<std::string, std::string>, std::uint16_t>;

class Store {
 public:
  /// `ops` must outlive the store. `directory` has no trailing slash. `home` is the directory in
  /// which the files will be used, if that differs from `directory`.
  Store(FileOps& ops, std::string directory, const std::string& home = {})
      : disk_(ops), directory_(std::move(directory)), home_(home.empty() ? directory_ : home) {}

  const std::string& directory() const { return directory_; }

  /// Creates missing directories, reads the configuration, and completes or rolls back interrupted
  /// changes. `fresh_node` becomes this node's UUID if it has none yet. Blocks.
  /// errors  inval: a file is damaged, which the message names · errno of the file system
  Result<ClusterState> load(const Gfid& fresh_node);
  /// Reads the configuration and writes nothing. The UUID is null if there is none. Blocks.
  /// errors  as load
  Result<ClusterState> read();

  /// Sets whether the pool's journal also holds the volumes. load() detects the initial value.
  void set_is_journaled(bool is_journaled) { ops_.set_is_journaled(is_journaled); }
  /// Makes the files that were written without syncs durable. Blocks.
  Result<Void> sync() { return disk_.sync_all(directory_); }

  /// Writes the parts of `after` that `change` names. They are durable on return, except for volume
  /// files that mirror the journal. Blocks.
  /// errors  errno of the file system: nothing was changed
  Result<Void> save(const ClusterState& after, const Change& change);

  /// Moves the directories of these volumes to a new directory in pool/left/ that is named after
  /// `time_s`, and stores the records of the snapshots beside them. Blocks.
  /// errors  errno of the file system; the directories are then back in vols/
  Result<Void> set_aside(const ClusterState& state, const std::vector<std::string>& volumes,
                         std::int64_t time_s);

  /// Records a brick's port, which is not part of the configuration. A failure is logged.
  void save_port(const ClusterState& state, const std::string& volume, const Brick& brick,
                 std::uint16_t port);
  const BrickPorts& ports() const { return ports_; }
  /// The volumes whose volfiles could not be written, as on a full disk, and must not be served.
  const std::set<std::string>& stale_volfiles() const { return stale_volfiles_; }

  /// Regenerates the volfiles of every volume, after an upgrade. Blocks.
  Result<Void> rewrite_volfiles(const ClusterState& state);

  /// Regenerates all volfiles if GlusterFS or another release than `release` wrote them. They may
  /// name translators that this release lacks. Blocks.
  Result<Void> upgrade_volfiles(const ClusterState& state, const std::string& release);

  /// Creates a working directory for GlusterFS 10's glusterd at `target`, which must be missing or
  /// empty. It contains `state` and every file of this directory that is not specific to Ashlar.
  /// The directory appears atomically. Blocks.
  Result<Void> export_to(const ClusterState& state, const std::string& target) const;

 private:
  Result<Void> make_layout();
  Result<Void> load_identity(ClusterState& state);
  Result<Void> complete_files(ClusterState& state, const Gfid& fresh_node);
  Result<Void> load_options(ClusterState& state);
  Result<Void> load_peers(ClusterState& state);
  Result<Void> load_settings(ClusterState& state);
  Result<Void> import_webhooks(ClusterState& state) const;
  Result<Void> protect_imported_webhooks() const;
  Result<Void> load_snapshots(ClusterState& state);
  Result<Void> load_snapshot_catalog(ClusterState& state);
  Result<Void> load_volume(ClusterState& state, const std::string& name);
  Result<Void> leave_to_journal(const std::string& volume, const Error& damage) const;
  Result<Void> repair_volume(const ClusterState& state, const VolumeRecord& record);

  Result<Void> save_identity(const ClusterState& state);
  Result<Void> save_options(const ClusterState& state);
  Result<Void> save_peers(const ClusterState& state);
  Result<Void> save_settings(const ClusterState& state);
  Result<Void> remove_snapshots(const ClusterState& state);
  Result<Void> save_volume(const ClusterState& state, const std::string& name);
  Result<Void> create_volume(const ClusterState& state, const VolumeRecord& record);
  Result<Void> update_volume(const ClusterState& state, const VolumeRecord& record);
  Result<Void> delete_volume(const std::string& name);
  Result<Void> write_derived(const ClusterState& state, const VolumeRecord& record,
                             const std::string& info);
  Result<Void> remove_stale_volfiles(const VolumeRecord& record,
                                     const std::map<std::string, std::string>& wanted);
  Result<Void> remove_stale_bricks(const VolumeRecord& record);
  Result<Void> write_bricks(const VolumeRecord& record, const std::string& directory,
                            bool only_missing);
  Result<Void> empty_trash();
  Result<Void> export_webhooks(const ClusterState& state);
  Result<Void> fill_export(const ClusterState& state, const std::string& fresh) const;

  std::string path(const std::string& name) const { return directory_ + "/" + name; }
  std::string volume_path(const std::string& volume) const { return path("vols/" + volume); }
  std::uint16_t port_of(const std::string& volume, const Brick& brick) const;

  FileOps& disk_;
  RelaxedSyncOps ops_{disk_};  // for the files of volumes
  const std::string directory_;
  const std::string home_;
  CatalogFiles catalog_files_{disk_, path("pool")};
  BrickPorts ports_;
  std::set<std::string> stale_volfiles_;
  Log log_{"management"};
};

}  // namespace ashlar::glusterd
