// The xattr names that distribute answers or refuses itself.
#pragma once

#include "xlators/cluster/distribute/component.h"

namespace ashlar::distribute {

class Directories;
class NameLookup;
class Placement;

/// Answers queries such as pathinfo and node-uuid, and protects distribute's own xattrs.
class VirtualXattrs : Component {
 public:
  VirtualXattrs(Context& context, const Placement& placement, Directories& directories,
                NameLookup& lookup)
      : Component(context), placement_(placement), directories_(directories), lookup_(lookup) {}

  /// Checks a setxattr or removexattr.
  /// errors  opnotsupp: distribute's own xattr, or a GlusterFS command that is not implemented
  template <class F>
  Result<Void> refuse_own(const Call& call, const F& op) const;
  /// Answers a getxattr; empty if the request is for a subvolume. Suspends
  std::optional<Result<DictReply>> answer_xattr(Call& call, const std::string& name,
                                                const InodePtr& inode);

 private:
  Result<DictReply> path_info(Call& call, const std::string& name, const InodePtr& inode);
  Result<DictReply> storage_class(Call& call, const InodePtr& inode);
  Result<DictReply> node_uuids(Call& call, const std::string& name, const InodePtr& inode);

  const Placement& placement_;
  Directories& directories_;
  NameLookup& lookup_;
};

}  // namespace ashlar::distribute
