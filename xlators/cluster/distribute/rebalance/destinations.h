// Decides to which storage classes the directories and files of a crawl belong.
#pragma once

#include <cstdint>
#include <map>

#include "protocol/classes/policy.h"
#include "xlators/cluster/distribute/component.h"
#include "xlators/cluster/distribute/layout/classes.h"

namespace ashlar::distribute {

class DirectoryHeal;
class NameLookup;
class Placement;

/// Applies the volume's directories and rules (docs/internals/storage-classes.md).
class Destinations : Component {
 public:
  /// What applies within one directory. A default value is the scope above the root.
  struct Scope {
    /// `internal` is for the other directories of the filesystem itself, where no rule applies.
    enum class Kind : std::uint8_t { ordinary, shards, bin, trash, internal };
    Kind kind = Kind::ordinary;
    classes::Scope policy;

    bool is_trash() const { return kind == Kind::trash; }
    /// Deleted files stay in their class.
    bool has_deleted_files() const { return kind == Kind::bin || kind == Kind::trash; }
  };

  Destinations(Context& context, const Placement& placement, NameLookup& lookup,
               DirectoryHeal& heal)
      : Component(context), placement_(placement), lookup_(lookup), heal_(heal) {}

  /// Reads the option ashlar.class-policy.
  /// errors  inval: it is damaged
  Result<Void> load();

  /// The scope of the directory `gfid`, which `name` has led to.
  Scope enter(const Scope& parent, const Loc& name, const Gfid& gfid) const;
  /// The scope of any directory. Also heals it and its ancestors.
  /// errors  stale, noent: it does not exist · again: it was renamed meanwhile
  /// Suspends; cost 0 for the root, else 3 round trips and 2 for each level
  Result<Scope> scope_of(Call& call, const InodePtr& directory);

  ClassSet of_directory(const Scope& scope) const;
  /// For a file that is to stay in the class of `child`, unless that class leaves the volume.
  ClassSet of_resident(const Scope& scope, Child child) const;
  /// For a file that `child` has listed, with the xattrs of `add_keys`.
  /// errors  those of the lookup of a shard's file
  /// Suspends; cost 0, or 1 round trip for the first shard of a file
  Result<ClassSet> of_file(Call& call, const Scope& scope, Child child, const DirEntry& entry);
  /// Makes a listing or a lookup return what the rules need.
  void add_keys(Dict& xdata) const;
  /// For a dry run: the file's shards are to be judged as if it had moved to `classes`.
  void assume_moved(const DirEntry& entry, const ClassSet& classes);

 private:
  bool has_staying_member(const ClassSet& classes) const;
  Result<ClassSet> of_shard(Call& call, const Scope& scope, Child child, const std::string& shard);

  const Placement& placement_;
  NameLookup& lookup_;
  DirectoryHeal& heal_;
  classes::Policy policy_;
  std::map<Gfid, ClassSet> assumed_;    ///< By sharded file.
  std::map<Gfid, Child> first_blocks_;  ///< By sharded file: where it was last found.
};

}  // namespace ashlar::distribute
