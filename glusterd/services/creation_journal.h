// What is about to be done to the directories of bricks to be, on the disk: a stop at any instant
// leaves no mark of a volume on a directory that is not its brick.
#pragma once

#include <string>
#include <vector>

#include "core/log.h"
#include "glusterd/state/state.h"
#include "glusterd/store/file_ops.h"

namespace ashlar::glusterd {

/// Everything here blocks: offload.
class CreationJournal {
 public:
  /// `ops` outlives it.
  CreationJournal(FileOps& ops, std::string working_directory)
      : ops_(ops), directory_(std::move(working_directory) + "/trash") {}

  /// Notes the directories before any of them is touched.
  /// errors  errno of the file system: nothing may be touched
  Result<Void> begin(const Gfid& volume_id, const std::vector<Brick>& bricks);
  /// The volume is part of the configuration: drops the note.
  void keep(const Gfid& volume_id);
  /// They are not to be bricks: takes the marks and what was made for them off the directories that
  /// are not in `bricks`, the bricks that the volume has on this node.
  void undo(const Gfid& volume_id, const std::vector<Brick>& bricks = {});
  /// Keeps or undoes what was cut off, by what the configuration says now.
  void resolve(const Gfid& volume_id, const ClusterState& state);
  /// The volumes that have notes.
  std::vector<Gfid> unresolved() const;

 private:
  std::string file_of(const Gfid& volume_id) const;

  FileOps& ops_;
  const std::string directory_;
  const Log log_{"management"};
};

}  // namespace ashlar::glusterd
