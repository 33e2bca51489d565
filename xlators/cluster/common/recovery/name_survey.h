// Finds the names that must be decided together because the bricks differ by renames.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "xlators/cluster/common/child_group.h"
#include "xlators/cluster/common/recovery/changed_names.h"
#include "xlators/cluster/common/recovery/ranking.h"

namespace ashlar::cluster {

/// The names that the gfid2path xattrs in a lookup's reply record. Some may no longer exist.
std::set<EntryName> recorded_names_in(const Dict& xdata);

/// Starts from one name on which the bricks differ. It adds the objects that any brick has under
/// that name, the other names of these objects on which the bricks differ, and so on. If a brick
/// lacks the directory of such a name, the directory is added as an object too.
class NameSurvey {
 public:
  /// The gfid to which a name leads on each brick. It is null if the name is missing, or if its
  /// object has no gfid.
  using Targets = std::vector<Gfid>;
  struct Object {
    Iatt stat;
    Answers<Lookup> copies;
    ChildSet holders;  ///< The bricks that have it under any name.
    ChildSet hiding;   ///< The holders on which it is an anonymous inode.
  };

  /// xdata  further keys for the lookups of the objects
  NameSurvey(ChildGroup& group, Call& call, ChildSet bricks, Dict xdata, ChangedNames& changed)
      : group_(group), call_(call), bricks_(bricks), xdata_(std::move(xdata)), changed_(changed) {}

  /// cost  1 round trip for each name, object and directory. If a file lacks gfid2path xattrs,
  ///       also as ChangedNames::of(). Suspends.
  /// errors  that of a brick which neither finds something nor reports it absent
  Result<Void> run(const EntryName& first);

  Loc loc_of(const EntryName& name) const;
  /// The number of `names` that lead to the object on the brick.
  std::size_t count_names(std::size_t brick, const Gfid& object) const;
  /// The number of the file's links on the brick that are not among `names`.
  std::size_t count_other_links(std::size_t brick, const Gfid& object) const;
  /// Whether the bricks differ only in the existence of one file.
  bool is_single_file() const;

  std::map<EntryName, Targets> names;
  std::map<Gfid, Object> objects;
  /// The directories of `names`, each with the bricks that have it.
  std::map<Gfid, ChildSet> directories;
  Ranking ranking;
  bool has_back_references = true;  ///< Each file has gfid2path xattrs.
  bool has_mixed_types = false;     ///< A gfid belongs to objects of different types.

 private:
  Result<Answers<Lookup>> ask(const Lookup& op);
  Result<Void> add_name(const EntryName& name);
  Result<Void> add_object(const Gfid& gfid);
  Result<Void> locate_directory(Object& directory);
  Result<Void> locate_file(Object& file);
  ChildSet with_unknown_links(const Gfid& file) const;
  Result<Void> search_directories(const Gfid& file);
  Result<Void> search_changes(const Gfid& file);

  ChildGroup& group_;
  Call& call_;
  const ChildSet bricks_;
  const Dict xdata_;
  ChangedNames& changed_;
  std::vector<BrickState> states_ = std::vector<BrickState>(group_.size());
  std::set<EntryName> due_names_, seen_names_;
  std::set<Gfid> due_objects_, due_searches_;
  std::set<Gfid> unrecorded_;  ///< Files that have more links than gfid2path xattrs on a brick.
};

}  // namespace ashlar::cluster
