// CreationJournal: an on-disk intent log for directories that are about to become bricks. With it,
// a crash never leaves a volume's id on a directory that is not a brick of that volume.
#pragma once

#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <vector>

#include "core/log.h"
#include "glusterd/state/key_values.h"
#include "glusterd/state/state.h"
#include "glusterd/store/file_ops.h"

namespace ashlar::glusterd {

/// Every function blocks and must be offloaded.
class CreationJournal {
 public:
  /// `ops` must outlive this object.
  CreationJournal(FileOps& ops, std::string working_directory)
      : ops_(ops), directory_(std::move(working_directory) + "/trash") {}

  /// Adds the directories to the volume's record, which may also hold those of other unfinished
  /// commands. Call it before any of them is modified.
  /// errors  errno of the file system: the directories must not be modified
  Result<Void> begin(const Gfid& volume_id, const std::vector<Brick>& claimed);
  /// Drops the directories from the record, because they are now bricks in the configuration.
  void keep(const Gfid& volume_id, const std::vector<Brick>& claimed);
  /// Rolls back: drops the directories from the record, and releases those that are not in
  /// `bricks`, the volume's existing bricks on this node.
  void undo(const Gfid& volume_id, const std::vector<Brick>& claimed,
            const std::vector<Brick>& bricks);
  /// Counts the calls of begin() for the volume since glusterd started.
  std::uint64_t generation(const Gfid& volume_id);
  /// Finishes all interrupted commands: keeps the directories that `state` lists as bricks, and
  /// releases the others. Does nothing and returns false if the volume's generation is no longer
  /// `expected`, because the command that began since then may still commit.
  bool resolve(const Gfid& volume_id, const ClusterState& state, std::uint64_t expected);
  /// The ids of the volumes that have a record.
  std::vector<Gfid> unresolved() const;

 private:
  std::string file_of(const Gfid& volume_id) const;
  Result<KeyValues> load(const Gfid& volume_id) const;
  /// Drops the paths that `is_finished` selects, and releases those that are not in `bricks`.
  void finish(const Gfid& volume_id, const std::function<bool(const std::string&)>& is_finished,
              const std::vector<Brick>& bricks);

  FileOps& ops_;
  const std::string directory_;
  const Log log_{"management"};
  std::mutex mutex_;  ///< Guards the records and `generations_`.
  std::map<Gfid, std::uint64_t> generations_;
};

}  // namespace ashlar::glusterd
