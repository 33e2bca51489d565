// Finds the names of a file that has no gfid2path xattrs, as far as a power loss has affected them.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/sync.h"
#include "xlators/cluster/common/child_group.h"

namespace ashlar::cluster {

/// A name in a directory.
struct EntryName {
  Gfid directory;
  std::string name;
  friend auto operator<=>(const EntryName&, const EntryName&) = default;
};

/// Returns the names of the directory that lead to an object on only some of `bricks`, each with
/// these objects. A brick that lacks the directory has none of its names.
/// cost  a listing on each brick. Suspends.
/// errors  the bricks'
Result<std::map<std::string, std::set<Gfid>>> compare_directory(ChildGroup& group, Call& call,
                                                                const InodePtr& directory,
                                                                ChildSet bricks);

/// The names on which the bricks differ, in all directories that have changed since the checkpoint
/// of an unverified brick. The first question compares those directories, and later ones reuse the
/// result, so the caller must look the names up.
class ChangedNames {
 public:
  /// call  that of a heal
  ChangedNames(ChildGroup& group, Call& call, ChildSet bricks)
      : group_(group), call_(call), bricks_(bricks) {}

  /// cost  the first time, a lookup of each changed object and a listing of each changed directory.
  ///       Suspends.
  /// errors  the bricks'
  Result<std::vector<EntryName>> of(const Gfid& file);

 private:
  using Names = std::map<Gfid, std::vector<EntryName>>;

  Result<std::set<Gfid>> list_changed_objects();
  Result<Void> add_names_in(const Gfid& object, Names& names);

  ChildGroup& group_;
  Call& call_;
  const ChildSet bricks_;
  Mutex searching_;
  std::optional<Names> names_;
};

}  // namespace ashlar::cluster
