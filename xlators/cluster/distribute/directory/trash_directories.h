// The directories of features/trash, which the bricks fill without regard to layouts.
#pragma once

#include <vector>

#include "xlators/cluster/distribute/component.h"

namespace ashlar::distribute {

class Directories;
class LinktoRepair;

/// A deleted file and its new parent directories exist only on the subvolume that had the file.
/// Lookups and listings in the trash therefore ask all subvolumes (InodeState::is_in_trash), and a
/// directory must be made ordinary before it leaves the trash.
class TrashDirectories : Component {
 public:
  TrashDirectories(Context& context, Directories& directories, LinktoRepair& linkto)
      : Component(context), directories_(directories), linkto_(linkto) {}

  /// Records whether a directory that a lookup has found is in the trash. `parent` is null for a
  /// lookup by gfid.
  void record(const InodePtr& parent, const Iatt& stat);
  /// If `source` is a directory in the trash, heals all names below it.
  /// errors  the subvolumes'. Suspends; cost 0 outside the trash, else a lookup of each name
  Result<Void> prepare_rename(const Call& caller, const Loc& source);
  /// If `directory` is in the trash, gives each of its files a name of its own. A failure is only
  /// logged. Suspends; cost 0 outside the trash, else a listing
  void prepare_listing(const Call& caller, const InodePtr& directory);

 private:
  bool contains(Inode& directory) const;
  Result<Void> heal_name(Call& call, const Loc& loc, std::vector<InodePtr>& found);
  Result<Void> repair_shared_names(Call& call, const InodePtr& directory);

  Directories& directories_;
  LinktoRepair& linkto_;
};

}  // namespace ashlar::distribute
