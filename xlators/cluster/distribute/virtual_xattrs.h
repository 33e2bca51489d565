// TODO
#pragma once

#include "xlators/cluster/distribute/component.h"

namespace ashlar::distribute {

class Directories;
class NameLookup;

class VirtualXattrs : Component {
 public:
  VirtualXattrs(Context& context, Directories& directories, NameLookup& lookup)
      : Component(context), directories_(directories), lookup_(lookup) {}

  template <class F>
  Result<Void> refuse_own(const Call& call, const F& op) const;
  std::optional<Result<DictReply>> answer_xattr(Call& call, const std::string& name,
                                                const InodePtr& inode);

 private:
  Result<DictReply> path_info(Call& call, const std::string& name, const InodePtr& inode);
  Result<DictReply> node_uuids(Call& call, const std::string& name, const InodePtr& inode);

  Directories& directories_;
  NameLookup& lookup_;
};

}  // namespace ashlar::distribute
