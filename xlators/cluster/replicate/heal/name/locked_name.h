// One name of a directory, as heal has found it under its lock.
#pragma once

#include "xlators/cluster/common/identity.h"
#include "xlators/cluster/replicate/heal/name/decision.h"
#include "xlators/cluster/replicate/heal/steps.h"

namespace ashlar::replicate {

/// A file that is about to lose its last name on a child, although `keeper` has it under another.
struct RenamedFile {
  InodePtr file;
  std::size_t keeper = 0;
  ChildSet in_doubt = {};  ///< The children on which the directory of that name is dirty.
};
/// Receives the file whose other names must be healed first. If null, the heal does not wait.
using Awaited = std::optional<RenamedFile>*;

/// Answers questions about the objects that the present children have under a locked name. It
/// changes nothing, and refers to the arguments of its constructor, which must outlive it.
class LockedName {
 public:
  LockedName(HealSteps& steps, Call& call, const Loc& place, const Inspection& found,
             const Inspection& directory)
      : steps_(steps),
        group_(steps.group_),
        replicas_(steps.replicas_),
        anonymous_(steps.anonymous_),
        call_(call),
        place_(place),
        found_(found),
        directory_(directory),
        present_(directory.present),
        having_(succeeded(found.answers)) {}

 protected:
  bool are_all_up() const { return present_ == group_.all(); }
  const Iatt& stat_on(std::size_t child) const { return found_.seen[child]->stat; }
  InodePtr inode_on(std::size_t child) const { return group_.inodes().intern(stat_on(child)); }
  /// The object that the name leads to on the child; null if there is none.
  Identity identity_on(std::size_t child) const {
    return found_.seen[child] ? identity_of(stat_on(child)) : Identity{};
  }
  /// The largest part of `children` on which the name leads to one object, or to none.
  ChildSet most_with_one_object(ChildSet children) const {
    return most_alike(children, [&](std::size_t child) { return identity_on(child); });
  }
  /// The children on which the name leads to another object than on the first of `right`.
  ChildSet with_other_object(ChildSet children, ChildSet right) const {
    return right.empty() ? children : children - with_same_gfid(found_.seen, right.front());
  }
  /// The children other than `keepers` on which a file loses the name. Directories are left out,
  /// because they get their other name by a rename.
  ChildSet with_file_outside(ChildSet keepers) const;
  Result<std::size_t> count_names(std::size_t child, const InodePtr& object) {
    return anonymous_.count_names(call_, child, object);
  }
  Result<bool> has_name(std::size_t child, const InodePtr& object) {
    return anonymous_.has_name(call_, child, object);
  }
  Result<bool> is_indexed_on(std::size_t child) {
    return steps_.is_name_indexed(call_, child, place_);
  }
  Result<ChildSet> covered_by_records() { return steps_.covered_by_records(present_); }
  Result<std::optional<RenamedFile>> find_renamed(ChildSet losers, ChildSet keepers);

  HealSteps& steps_;
  Group& group_;
  GoodReplicas& replicas_;
  AnonymousInodes& anonymous_;
  Call& call_;
  const Loc& place_;
  const Inspection& found_;      ///< The answers about the name.
  const Inspection& directory_;  ///< The answers about its directory.
  const ChildSet present_;
  const ChildSet having_;  ///< The children that have an object under the name.
};

}  // namespace ashlar::replicate
