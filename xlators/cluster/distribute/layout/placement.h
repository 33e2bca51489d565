// TODO
#pragma once

#include "xlators/cluster/distribute/component.h"
#include "xlators/cluster/distribute/layout/space.h"

namespace ashlar::distribute {

class Placement : Component {
 public:
  explicit Placement(Context& context)
      : Component(context), space_(context.xlator.children().size()) {}

  Result<Statfs::Reply> fop(Call& call, Statfs& op);
  void refresh_space(Call& call, const InodePtr& parent);
  Result<Child> place_for(Call& call, const InodePtr& parent, const Layout& layout, Child hashed);
  Assignment assignment_for(const Gfid& gfid, std::uint32_t commit) const;
  void exclude_unusable(Layout& layout) const;
  const std::vector<Space>& space() const { return space_; }
  void set_limits(const SpaceLimits& limits) { limits_ = limits; }

 private:
  bool is_full(Child child) const;

  SpaceLimits limits_;
  std::vector<Space> space_;  ///< By child.
  Nanos space_read_at_ = Nanos::min();
  bool space_is_read_ = false;
};

}  // namespace ashlar::distribute
