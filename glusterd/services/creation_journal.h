// CreationJournal: an on-disk intent log for directories that are about to become bricks. With it,
// a crash never leaves a volume's id on a directory that is not a brick of that volume.
#pragma once

#include <string>
#include <vector>

#include "core/log.h"
#include "glusterd/state/state.h"
#include "glusterd/store/file_ops.h"

namespace ashlar::glusterd {

/// Every function blocks and must be offloaded.
class CreationJournal {
 public:
  /// `ops` must outlive this object.
  CreationJournal(FileOps& ops, std::string working_directory)
      : ops_(ops), directory_(std::move(working_directory) + "/trash") {}

  /// Records the directories. Call it before any of them is modified.
  /// errors  errno of the file system: the directories must not be modified
  Result<Void> begin(const Gfid& volume_id, const std::vector<Brick>& bricks);
  /// Drops the record, because the bricks are now in the configuration.
  void keep(const Gfid& volume_id);
  /// Rolls back: releases each recorded directory that is not in `bricks`, the volume's existing
  /// bricks on this node, and drops the record.
  void undo(const Gfid& volume_id, const std::vector<Brick>& bricks = {});
  /// Finishes an interrupted operation: keeps the directories that `state` lists as bricks, and
  /// releases the others.
  void resolve(const Gfid& volume_id, const ClusterState& state);
  /// The ids of the volumes that have a record.
  std::vector<Gfid> unresolved() const;

 private:
  std::string file_of(const Gfid& volume_id) const;

  FileOps& ops_;
  const std::string directory_;
  const Log log_{"management"};
};

}  // namespace ashlar::glusterd
