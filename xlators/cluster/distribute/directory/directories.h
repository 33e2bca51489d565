// TODO
#pragma once

#include "xlators/cluster/distribute/component.h"
#include "xlators/cluster/distribute/directory/view.h"
#include "xlators/cluster/distribute/namespace/place.h"

namespace ashlar::distribute {

class DirectoryHeal;
class NameLookup;

class Directories : Component {
 public:
  Directories(Context& context, DirectoryHeal& heal, NameLookup& lookup)
      : Component(context), heal_(heal), lookup_(lookup) {}

  Result<LayoutPtr> layout_of(Call& call, const InodePtr& inode);
  Result<Layout> unhealed_layout(Call& call, const InodePtr& inode);
  Result<LayoutPtr> complete_layout(Call& call, const InodePtr& inode);
  Result<LayoutPtr> refresh_layout(Call& call, const InodePtr& inode);
  Result<Child> hashed_child(const Layout& layout, std::string_view name) const;
  Result<bool> has_range(Call& call, const InodePtr& directory, Child child, const Range& expected);
  Setxattr range_write(const InodePtr& inode, const Range& range) const;
  Result<std::optional<Child>> mds_of(Call& call, const InodePtr& inode);
  DirectoryView merge(const Gfid& gfid, const Answers<Lookup>& answers) const;
  Result<Void> check_there(const DirectoryView& view) const;
  Result<Place> directory(Call& call, const Loc& loc, Child hashed, const Answers<Lookup>& answers);
  void cache_view(const DirectoryView& view);
  Iatt heal_and_cache(Call& call, const InodePtr& inode, DirectoryView view);
  void cache_commit_hash(const Answers<Lookup>& answers);
  Result<Void> for_each_name(Call& call, Child child, const InodePtr& directory,
                             const std::function<void(const DirEntry&)>& visit);
  Result<Void> count(Call& call, const InodePtr& inode, Child mds, std::int32_t change);

 private:
  DirectoryHeal& heal_;
  NameLookup& lookup_;
};

}  // namespace ashlar::distribute
