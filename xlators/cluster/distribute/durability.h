// TODO
#pragma once

#include "xlators/cluster/distribute/component.h"

namespace ashlar::distribute {

class Durability : Component {
 public:
  explicit Durability(Context& context) : Component(context) {}

  Result<Void> sync_new_name(const Call& call, const Loc& name, const Gfid& gfid, Child child);
  Result<Unlink::Reply> unlink_on(Child child, Call& call, Unlink& op);
  Result<Void> sync_new_parent(const Call& call, Inode& file, Child cached);
  Result<Void> sync_file(const Call& call, const FdPtr& fd, Child child);
  Result<Void> sync_file(const Call& call, const InodePtr& inode, Child child);
  Result<Void> sync_directory(const Call& call, const InodePtr& inode, Child child);

 private:
  Result<Void> commit_names(const Call& call, const InodePtr& directory, Child child);
};

}  // namespace ashlar::distribute
