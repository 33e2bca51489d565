// Decides where a file with hard links belongs. All its names migrate together, so each name must
// lead to the same decision, or they would pull the file back and forth.
//
// The file belongs to the most redundant of the classes that its names have. It is in place on any
// subvolume where one of its names belongs. Otherwise it goes where the name that the crawl has
// found belongs.
#include "xlators/cluster/distribute/directory/directories.h"
#include "xlators/cluster/distribute/layout/placement.h"
#include "xlators/cluster/distribute/rebalance/rebalance.h"

namespace ashlar::distribute {

/// Sets the classes of the policy, and whether the file is to leave `child`.
/// Suspends; cost 3 round trips, and 1 for each directory whose layout is not cached
Result<Void> Rebalance::consider_all_names(Child child, const Iatt& stat,
                                           Migrator::Policy& policy) {
  Call call = call_;
  const Result<std::vector<Loc>> names =
      Migrator(migrator_parts_, call_, {}).find_names(child, stat.gfid);
  const bool has_no_record = !names && names.error() == Errno::nodata;
  if (!names && !has_no_record && !is_absent(names.error().code))
    return std::unexpected(names.error());
  // The migrator reports a file without recorded names. One that has left `child` has migrated
  // under another name.
  policy.with_hard_links = has_no_record || is_decommissioned_[child];
  if (!names || names->empty()) return Void{};
  if (has_classes()) {
    TRY(policy.classes, classes_of_names(child, stat, *names));
    if (policy.only_between_classes) {
      policy.with_hard_links = !policy.classes[child];
      return Void{};
    }
  }
  for (const Loc& name : *names) {
    TRY(const LayoutPtr layout, directories_.layout_of(call, name.parent));
    std::optional<Child> home = layout->child_at(rules_.hash(name.name));
    if (home && has_classes()) home = placement_.home_of(name, *home, policy.classes);
    if (home == child) return Void{};
  }
  policy.with_hard_links = true;
  return Void{};
}

/// A name in the recycle bin counts only if the file has no other.
/// Suspends; cost 1 round trip, and for each name that of Destinations::scope_of
Result<ClassSet> Rebalance::classes_of_names(Child child, const Iatt& stat,
                                             const std::vector<Loc>& names) {
  Call call = call_;
  Lookup look{.loc = Loc::of(inodes().intern(stat))};
  destinations_.add_keys(look.xdata);
  TRY(Lookup::Reply found, at(child, call, look));
  DirEntry entry{.stat = found.stat, .dict = std::move(found.xdata)};
  ClassSet of_live(all_.size()), of_deleted(all_.size());
  for (const Loc& name : names) {
    entry.name = name.name;
    TRY(const Destinations::Scope scope, destinations_.scope_of(call, name.parent));
    TRY(const ClassSet classes, destinations_.of_file(call, scope, child, entry));
    ClassSet& sum = scope.has_deleted_files() ? of_deleted : of_live;
    for (const Child one : all_) sum[one] = sum[one] || classes[one];
  }
  const bool is_live = of_live != ClassSet(all_.size());
  return placement_.classes().most_redundant(is_live ? of_live : of_deleted);
}

}  // namespace ashlar::distribute
