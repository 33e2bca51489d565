// Decides which subvolumes get new files and new ranges.
#pragma once

#include "xlators/cluster/distribute/component.h"
#include "xlators/cluster/distribute/layout/classes.h"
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
  /// The same whatever the age of the cached values is. Suspends; cost 1 round trip
  void read_space(Call& call, const InodePtr& parent);
  /// Where a file of `classes` belongs: on its hashed subvolume if that is of these classes, and
  /// otherwise where its name would hash to in a layout of these classes.
  Child home_of(const Loc& name, Child hashed, const ClassSet& classes) const;
  /// The subvolume for a file: `home`, unless that is full or decommissioned. Then it is one of the
  /// same class that has room, or else any with at least the redundancy of `home`. If all of these
  /// are full, it is the one with the most free space. Suspends; cost as refresh_space
  Result<Child> place_for(Call& call, const InodePtr& parent, const Layout& layout, Child home);
  /// As `place_for`, but cluster/nufa prefers a subvolume of this host. Migrations do not use this.
  /// Suspends; cost as place_for, and for nufa 1 round trip after a subvolume has connected
  Result<Child> place_new_file(Call& call, const InodePtr& parent, const Layout& layout,
                               Child home);
  /// A subvolume that has `bytes` available and may replace `home`: of its class if possible, and
  /// the one with the most free space. It uses the values of the last `refresh_space`.
  std::optional<Child> place_with_room(const Layout& layout, Child home, std::uint64_t bytes) const;
  /// The parameters of a new layout for the directory `gfid`.
  Assignment assignment_for(const Gfid& gfid, std::uint32_t commit) const;
  /// Flags the full and decommissioned subvolumes, so that `assign_ranges` skips them.
  void exclude_unusable(Layout& layout) const;
  /// The same for the subvolumes outside `classes`. If that would leave none, it keeps those with
  /// at least the same redundancy, or else the decommissioned ones of `classes`. Call it last.
  void exclude_other_classes(Layout& layout, const ClassSet& classes) const;
  /// The subvolumes as a rebalance is to treat them when it gives the layout `old` to `classes`.
  std::vector<LayoutGoal::Subvolume> subvolumes_for(const Layout& old,
                                                    const ClassSet& classes) const;
  bool is_full(Child child) const;
  /// By child, as of the last `refresh_space`.
  const std::vector<Space>& space() const { return space_; }
  void set_limits(const SpaceLimits& limits) { limits_ = limits; }

  const StorageClasses& classes() const { return classes_; }
  void set_classes(StorageClasses classes) { classes_ = std::move(classes); }
  /// The classes for the new files or a new layout of a directory, if `model` is its old layout or
  /// that of its parent. Of several classes in `model`, only the most redundant ones count, because
  /// older clients spread a new directory over all classes.
  /// The directories of the recycle bin take deleted files on every subvolume.
  ClassSet classes_of(const Gfid& directory, const Layout& model) const;
  /// The classes of /.shard, which would have `inherited` if it were another directory. Older
  /// clients put the shards of all files there, so no subvolume that stays may be more redundant.
  ClassSet classes_of_shards(const ClassSet& inherited) const;
  /// The subvolumes that can take over from `classes` when these leave the volume: those with at
  /// least their redundancy or, if none of them stays, the most redundant of the others.
  ClassSet successors_of(const ClassSet& classes) const;
  /// Whether a file that belongs on `home` may be stored on `child` instead.
  bool may_replace(Child child, Child home) const {
    return classes_.redundancy_of(child) >= classes_.redundancy_of(home);
  }
  bool is_same_class(Child one, Child other) const {
    return classes_.name_of(one) == classes_.name_of(other);
  }

 private:
  /// Where a subvolume's bricks are, as of one connection.
  struct Location {
    std::uint64_t connection = 0;
    std::string path_info;
  };
  /// Posts an event if the subvolume has fallen below a limit since `before`.
  void report_if_filled(Child child, const Space& before) const;
  bool can_take(Child child, const Layout& layout, Child home) const;
  bool is_local(Child child);
  std::size_t highest_staying_redundancy() const;

  const bool prefers_local_ = xlator().type() == "cluster/nufa";
  std::vector<Location> locations_{xlator().children().size()};  ///< By child.
  SpaceLimits limits_;
  StorageClasses classes_{std::vector<std::string>(xlator().children().size())};
  std::vector<Space> space_;  ///< By child.
  Nanos space_read_at_ = Nanos::min();
  bool space_is_read_ = false;
};

}  // namespace ashlar::distribute
