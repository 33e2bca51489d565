// glusterd's directory: the configuration on the disk, in GlusterFS's own layout, so that either
// can take it over from the other.   source  `spec/glusterd.md` §2–§4
//
// Commit points: a volume is made when its finished directory is renamed into vols/, changed when
// its `info` is replaced, deleted when its directory is renamed into trash/. What can be worked out
// from `info` (cksum, volfiles) is written after it, cksum last; load() writes it anew when cksum
// does not fit, so a stop at any instant leaves the old or the new configuration.
//
// In a pool the journal is the truth, and the volumes' files here are a copy of what it says: no change
// waits until they are on the disk, and what a power loss has spoilt is written anew.
#pragma once

#include <map>
#include <string>

#include "core/log.h"
#include "core/result.h"
#include "glusterd/state/state.h"
#include "glusterd/store/file_ops.h"

namespace ashlar::glusterd {

/// Where bricks listen or listened last, by volume and "HOST:/path". Known to this node only.
using BrickPorts = std::map<std::pair<std::string, std::string>, std::uint16_t>;

class Store {
 public:
  /// `ops` outlives the store. No slash at the end of `directory`. `home`: where the files will be
  /// used, when they are written for another place.
  Store(FileOps& ops, std::string directory, const std::string& home = {})
      : disk_(ops), directory_(std::move(directory)), home_(home.empty() ? directory_ : home) {}

  const std::string& directory() const { return directory_; }

  /// Makes the directories that are missing, reads everything, and finishes or undoes what was cut
  /// off. `fresh_node`: this node's uuid when it has none yet. Blocks.
  /// errors  inval: a file is damaged, and which · errno of the file system
  Result<ClusterState> load(const Gfid& fresh_node);

  /// Whether the pool's journal has all volumes, too. load() sees for itself.
  void set_is_journaled(bool is_journaled) { ops_.set_is_journaled(is_journaled); }
  /// Makes a copy as good as the journal. Blocks.
  Result<Void> sync() { return disk_.sync_all(directory_); }

  /// Makes `after` durable, as far as it is no copy; `change` tells where it differs from what is there. Blocks.
  /// errors  errno of the file system: nothing was changed
  Result<Void> save(const ClusterState& after, const Change& change);

  /// Notes where a brick listens. Not part of the configuration; a failure is logged.
  void save_port(const ClusterState& state, const std::string& volume, const Brick& brick,
                 std::uint16_t port);
  const BrickPorts& ports() const { return ports_; }

  /// Writes the volfiles of every volume anew (after an upgrade). Blocks.
  Result<Void> rewrite_volfiles(const ClusterState& state);

  /// Makes `target`, which is missing or empty, a directory that GlusterFS 10's glusterd can have in
  /// the place of this one, with `state` for the configuration and all files here that are not
  /// Ashlar's alone. It appears whole or not at all. Blocks.
  Result<Void> export_to(const ClusterState& state, const std::string& target) const;

 private:
  Result<Void> make_layout();
  Result<Void> load_identity(ClusterState& state, const Gfid& fresh_node);
  Result<Void> load_options(ClusterState& state);
  Result<Void> load_peers(ClusterState& state);
  Result<Void> load_snapshots(ClusterState& state);
  Result<Void> load_volume(ClusterState& state, const std::string& name);
  Result<Void> repair_volume(const ClusterState& state, const VolumeRecord& record);

  Result<Void> save_identity(const ClusterState& state);
  Result<Void> save_options(const ClusterState& state);
  Result<Void> save_peers(const ClusterState& state);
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
  Result<Void> fill_export(const ClusterState& state, const std::string& fresh) const;

  std::string path(const std::string& name) const { return directory_ + "/" + name; }
  std::string volume_path(const std::string& volume) const { return path("vols/" + volume); }
  std::uint16_t port_of(const std::string& volume, const Brick& brick) const;

  FileOps& disk_;
  RelaxedSyncOps ops_{disk_};  // for all that belongs to volumes
  const std::string directory_;
  const std::string home_;
  BrickPorts ports_;
  Log log_{"management"};
};

}  // namespace ashlar::glusterd
