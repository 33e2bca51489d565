// Decides which subvolumes get new files and new ranges.
#pragma once

#include "xlators/cluster/distribute/component.h"
#include "xlators/cluster/distribute/layout/space.h"

namespace ashlar::distribute {

/// Caches the free space of the subvolumes, and avoids those that are full or decommissioned.
class Placement : Component {
 public:
  explicit Placement(Context& context)
      : Component(context), space_(context.xlator.children().size()) {}

  /// The sum over all subvolumes, in units of the largest block size.
  /// errors  that of the first subvolume, if none answers. cost  1 round trip
  Result<Statfs::Reply> fop(Call& call, Statfs& op);
  /// Reads the free space of all subvolumes if the cached values are old, or if a subvolume may
  /// have filled up since: a shard created on a full subvolume has no room to grow. Other fibers
  /// use the old values meanwhile.
  /// Suspends; cost 1 round trip per du-refresh-interval-sec, and near the limit per 20 ms
  void refresh_space(Call& call, const InodePtr& parent);
  /// The subvolume for a file: the hashed one, unless that is full or decommissioned. Suspends;
  /// cost as refresh_space
  Result<Child> place_for(Call& call, const InodePtr& parent, const Layout& layout, Child hashed);
  /// As `place_for`, but cluster/nufa prefers a subvolume of this host. Migrations do not use this.
  /// Suspends; cost as place_for, and for nufa 1 round trip after a subvolume has connected
  Result<Child> place_new_file(Call& call, const InodePtr& parent, const Layout& layout,
                               Child hashed);
  /// The parameters of a new layout for the directory `gfid`.
  Assignment assignment_for(const Gfid& gfid, std::uint32_t commit) const;
  /// Flags the full and decommissioned subvolumes, so that `assign_ranges` skips them.
  void exclude_unusable(Layout& layout) const;
  /// The subvolumes as a rebalance is to treat them when it changes the layout `old`.
  std::vector<LayoutGoal::Subvolume> subvolumes_for(const Layout& old) const;
  /// By child, as of the last `refresh_space`.
  const std::vector<Space>& space() const { return space_; }
  bool is_full(Child child) const;
  void set_limits(const SpaceLimits& limits) { limits_ = limits; }

 private:
  /// Where a subvolume's bricks are, as of one connection.
  struct Location {
    std::uint64_t connection = 0;
    std::string path_info;
  };
  /// Posts an event if the subvolume has fallen below a limit since `before`.
  void report_if_filled(Child child, const Space& before) const;
  bool is_local(Child child);

  const bool prefers_local_ = xlator().type() == "cluster/nufa";
  std::vector<Location> locations_{xlator().children().size()};  ///< By child.
  SpaceLimits limits_;
  std::vector<Space> space_;  ///< By child.
  Nanos space_read_at_ = Nanos::min();
  bool space_is_read_ = false;
};

}  // namespace ashlar::distribute
