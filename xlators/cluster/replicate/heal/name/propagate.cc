// Creates, replaces and removes a name on the children where it is wrong.
#include "core/check.h"
#include "core/runtime/reached.h"
#include "xlators/cluster/common/as_owner.h"
#include "xlators/cluster/common/heal/copy_attributes.h"
#include "xlators/cluster/replicate/heal/estimate.h"
#include "xlators/cluster/replicate/heal/name/repair.h"
#include "xlators/cluster/replicate/transaction/new_entry.h"

namespace ashlar::replicate {

/// Makes the name lead to the object of `source` on all present children. `without_gfid` had an
/// object without a gfid under this name, which is already removed. Suspends.
/// errors  a child's
Result<Healed> NameRepair::propagate_object(std::size_t source, ChildSet without_gfid) {
  check(having_.contains(source), "the source of a name has an object under it");
  // A child that could become a source must not lack the name even for a moment.
  const ChildSet in_one_step =
      anonymous_.are_used() ? present_
      : anonymous_.can_replace()
          ? steps_.readable_by_mistake(present_, directory_.witnesses, ChangeType::entry)
          : ChildSet();
  const Iatt stat = stat_on(source);
  ChildSet with_object;
  for (const std::size_t child : having_) {
    const Iatt& other = stat_on(child);
    if (other.gfid != stat.gfid) continue;
    if (other.type() == stat.type())
      with_object.add(child);
    else
      TRY_VOID(remove_other_type(child, other));
  }
  Result<Healed> outcome = with_object == present_ ? Healed::clean : Healed::healed;
  // Stale children come last. Clients go on using the object of a child that they trust, and a heal
  // that is interrupted must not leave a majority against that object.
  const ChildSet stale = accused(directory_.witnesses, ChangeType::entry) & present_;
  std::vector<std::size_t> sinks;
  for (const ChildSet some : {present_ - stale, stale})
    for (const std::size_t child : some - with_object) sinks.push_back(child);
  for (const std::size_t child : sinks) {
    const auto make_at = [&](const Loc& name) {
      return recreate(child, name, source, with_object);
    };
    if ((having_ - without_gfid).contains(child) && stat_on(child).gfid != stat.gfid) {
      const Iatt& old = stat_on(child);
      if (in_one_step.contains(child) && !old.is_dir() && !stat.is_dir() && !old.gfid.is_null()) {
        TRY_VOID(anonymous_.replace(call_, child, place_, old, stat.gfid, make_at));
        TRY_VOID(advance_ctime_of_removed(group_, call_, child, old));
        continue;
      }
      TRY_VOID(remove_name(child, old));
    }
    if (const Result<Void> made = make_at(place_); !made) {
      outcome = std::unexpected(made.error());
      // A full child must not keep the name from the others, which may form a quorum. Heal does
      // stop if it has just removed the child's old object, so that only one child loses the name.
      if (made.error() != Errno::nospc || having_.contains(child)) break;
    }
  }
  return outcome;
}

/// Removes an object that has the right gfid but the wrong type. Distribute's linkto file for a
/// symbolic link, device or pipe shares its gfid, and one may have replaced the other while the
/// brick was down.
/// cost  1 round trip. Suspends.
/// errors  io: it has data
Result<Void> NameRepair::remove_other_type(std::size_t child, const Iatt& stat) {
  if (stat.is_dir() || (stat.is_regular() && stat.size > 0))
    return group_.raise(
        Errno::io, fmt::format("{}: the bricks have objects of different types", describe(place_)));
  TRY_VOID(group_.wind(child, call_, Unlink{.loc = place_}));
  return Void{};
}

/// cost  3 round trips, also for an anonymous inode; 4 or 5 for an object with another name.
///       Suspends.
Result<Void> NameRepair::recreate(std::size_t child, const Loc& place, std::size_t source,
                                  ChildSet having) {
  check(having.contains(source) && !having.contains(child),
        "heal creates a name where it is missing, from a child that has it");
  const Iatt& stat = stat_on(source);
  const InodePtr inode = group_.inodes().intern(stat);
  Result<Lookup::Reply> there = group_.wind(child, call_, Lookup{.loc = Loc::of(inode)});
  if (there && there->stat.type() != stat.type()) {
    TRY_VOID(anonymous_.drop(call_, child, stat.gfid));
    there = group_.wind(child, call_, Lookup{.loc = Loc::of(inode)});
    // The object's other names must be healed first.
    if (there)
      return group_.raise(Errno::io, "a brick uses the gfid for an object of another type");
  }
  TRY_VOID(cluster::check_handle_was_read(there));
  const bool is_there = there.has_value();
  const auto settle_ctime = [&] {
    return cluster::settle_ctime(group_, call_, child, there->stat, **found_.answers[source]);
  };
  if (is_there && (stat.is_dir() ? anonymous_.are_used() : anonymous_.can_replace())) {
    TRY(const bool is_moved, anonymous_.restore(call_, child, inode, place));
    if (is_moved) return settle_ctime();
  }
  // A new object is empty. So is a new directory, even if the brick has its gfid under another
  // name.
  Dict counters;
  if (!is_there || stat.is_dir()) {
    counters = steps_.first_counters(child, found_, having);
    const ChildSet recorded = blame_for_new(group_, call_, stat, having, ChildSet::of(child));
    if (recorded != having) return group_.raise(Errno::notconn);
  }
  replicas_.forget(*inode);
  TRY_VOID(make(child, place, source, stat, is_there, std::move(counters)));
  ReplicaStates replicas(group_.size());
  for (const std::size_t one : having) replicas[one] = found_.seen[one];
  HealWork::Created created{.stat = stat};
  if (!is_there) created.estimate = estimate_heal(group_, replicas, true);
  work_.on_created(place.pargfid(), created);
  return is_there ? settle_ctime() : Void{};
}

/// cost  as AnonymousInodes::remove; 2 round trips more for a file with other names. Suspends.
/// errors  the children's
Result<Void> NameRepair::remove_name(std::size_t child, const Iatt& stat) {
  TRY_VOID(anonymous_.remove(call_, child, place_, stat));
  if (group_.up() != group_.all() && anonymous_.are_used() && !stat.is_dir() && stat.nlink == 1 &&
      !stat.gfid.is_null())
    reached("replicate heal: a removed file stays as an anonymous inode while a brick is down");
  return advance_ctime_of_removed(group_, call_, child, stat);
}

Result<Void> NameRepair::make(std::size_t child, const Loc& place, std::size_t source,
                              const Iatt& stat, bool is_there, Dict xdata) {
  xdata.set_gfid(keys::gfid_req, stat.gfid);
  Call owner = cluster::as_owner(call_, stat);
  if (stat.is_dir()) {
    TRY_VOID(
        group_.wind(child, owner, Mkdir{.loc = place, .mode = stat.mode & 07777, .xdata = xdata}));
  } else if (stat.is_link() && is_there) {
    TRY_VOID(group_.wind(child, call_,
                         Link{.from = Loc::of(group_.inodes().intern(stat)), .to = place}));
  } else if (stat.is_link()) {
    TRY(const Readlink::Reply target,
        group_.wind(source, call_,
                    Readlink{.loc = Loc::of(group_.inodes().intern(stat)), .size = 4096}));
    TRY_VOID(
        group_.wind(child, owner, Symlink{.loc = place, .linkname = target.path, .xdata = xdata}));
  } else {
    // If the brick already has the object, it creates a link.
    xdata.set_int(keys::internal_fop, 1);
    if (!is_there) TRY_VOID(add_linkto(group_, call_, source, stat, xdata));
    const Mknod mknod{
        .loc = place, .dev = stat.device(), .mode = stat.mode, .xdata = std::move(xdata)};
    TRY_VOID(group_.wind(child, owner, mknod));
  }
  return Void{};
}

}  // namespace ashlar::replicate
