// Heals a name under which a child has an object without a gfid.
#include "core/graph.h"
#include "core/graph/graph_walk.h"
#include "core/runtime/reached.h"
#include "protocol/cluster/stray_objects.h"
#include "protocol/fops/gone.h"
#include "xlators/cluster/replicate/heal/name/repair.h"
#include "xlators/cluster/replicate/transaction/new_entry.h"

namespace ashlar::replicate {
namespace {

/// A directory must have the same gfid on all subvolumes. This asks the bricks of the other sets
/// directly, because a lookup in such a set could wait for a lock. Suspends.
bool is_only_in_this_set(const Group& group, Call& call, const Loc& place) {
  for (const Xlator* set : translators_of(group.xlator().graph())) {
    if (set == &group.xlator() ||
        (set->type() != "cluster/replicate" && set->type() != "cluster/disperse"))
      continue;
    for (Xlator* brick : set->children()) {
      Lookup look{.loc = place};
      look.xdata.set_int(keys::gfidless_lookup, 1);
      if (!is_gone(brick->fop(call, look))) return false;
    }
  }
  return true;
}

}  // namespace

/// An interrupted creation leaves an empty object without a gfid. One with content was put there by
/// other means.
/// cost  0 or 1 round trip. Suspends.
/// errors  the child's
Result<bool> NameRepair::remove_if_empty(std::size_t child, const Iatt& stat) {
  if (stat.is_regular() && stat.size > 0) return false;
  if (!stat.is_dir()) {
    TRY_VOID(group_.wind(child, call_, Unlink{.loc = place_}));
    reached("replicate heal: an empty file without a gfid is removed");
    return true;
  }
  const Result<Rmdir::Reply> removed = group_.wind(child, call_, Rmdir{.loc = place_});
  if (!removed && removed.error() != Errno::notempty) return std::unexpected(removed.error());
  if (removed) reached("replicate heal: an empty directory without a gfid is removed");
  return removed.has_value();
}

/// Removes an empty directory without a gfid, if only some bricks have it and a change of its
/// parent was interrupted there. No client would assign the gfid, because a listing may come from a
/// brick that lacks the name or has a gfid for it. A power loss can leave such a directory too, or
/// an empty file. Returns false if a brick keeps the object.
/// cost  0, or 1 round trip for each brick that has it. Suspends.
Result<bool> NameRepair::undo_interrupted_mkdir() {
  const ChildSet having = having_ - found_.with_gfid();
  if (!are_all_up() || having == group_.all()) return false;
  for (const std::size_t child : having) {
    const Iatt& stat = stat_on(child);
    const bool is_interrupted =
        stat.is_dir() && directory_.witnesses[child]->dirty[ChangeType::entry] != 0;
    const bool is_half_committed =
        !directory_.seen[child]->brick.is_verified() && (stat.is_dir() || stat.is_regular());
    if (!is_interrupted && !is_half_committed) return false;
  }
  for (const std::size_t child : having) {
    TRY(const bool is_removed, remove_if_empty(child, stat_on(child)));
    if (!is_removed) return false;
  }
  return true;
}

/// Deals with content that has no gfid on `child`, where `made` have an object of that name. A
/// directory takes their gfid, so that its entries are healed one by one. The brick moves any other
/// object aside. Returns false if nothing has changed.
/// cost  1 or 2 round trips. Suspends.
bool NameRepair::resolve_stray(std::size_t child, ChildSet made) {
  const Iatt& right = stat_on(made.front());
  const bool do_agree =
      most_alike(made, [&](std::size_t other) { return stat_on(other).gfid; }) == made;
  if (!right.is_dir() && (made - group_.arbiters()).empty()) return false;
  // Only a majority can decide that the object has the wrong type.
  if (right.type() != stat_on(child).type() && made.size() * 2 <= group_.size()) return false;
  if (!do_agree || !right.is_dir() || !stat_on(child).is_dir()) {
    reached("replicate heal: an object without a gfid is set aside for the other bricks' object");
    return group_.wind(child, call_, strays::set_aside(place_, right.gfid)).has_value();
  }
  if (blame_for_new(group_, call_, right, made, ChildSet::of(child)) != made) return false;
  reached("replicate heal: a directory without a gfid gets that of the other bricks");
  replicas_.forget(*group_.inodes().intern(right));
  Lookup look{.loc = place_};
  look.xdata.set_gfid(keys::gfid_req, right.gfid);
  return group_.wind(child, call_, look).has_value();
}

/// Assigns a gfid. A directory has one gfid on all subvolumes of distribute, so only a caller that
/// sees them all can choose it.
/// cost  1 round trip. Suspends.
/// errors  io: it is a directory, and the request brings no gfid · a child's
Result<Void> NameRepair::give_gfid(const HealRequest& request) {
  const bool is_dir = stat_on(having_.front()).is_dir();
  if (is_dir && !request.gfid &&
      !(request.takes_in_directory && is_only_in_this_set(group_, call_, place_)))
    return group_.raise(
        Errno::io,
        fmt::format(
            "{}: this directory has no gfid on any brick: list it through a mount to assign one",
            describe(place_)));
  Lookup look{.loc = place_};
  look.xdata.set_gfid(keys::gfid_req, request.gfid.value_or(group_.lane().new_gfid()));
  const Answers<Lookup> answers = group_.wind_all(having_, call_, look);
  if (succeeded(answers) != having_) return std::unexpected(most_relevant_error(answers));
  reached("replicate heal: an object that has a gfid on no brick gets one");
  return Void{};
}

/// Removes an object that has a gfid on no source, or assigns one. Suspends.
Result<Void> NameRepair::resolve_gfidless(const HealRequest& request) {
  // A directory that blames all other children has the only copy of some entries. They cannot have
  // been healed without it, and so cannot have removed it.
  const ChildSet made = found_.with_gfid();
  const bool is_only_source =
      !made.empty() && accused(found_.witnesses, ChangeType::entry).contains(group_.all() - made);
  for (const std::size_t child : is_only_source ? having_ - made : ChildSet()) {
    const Iatt& other = stat_on(made.front());
    if (!other.is_dir() || !stat_on(child).is_dir()) continue;
    const Lookup look{.loc = Loc::of(group_.inodes().intern(other))};
    TRY(const auto renamed, unless_gone(group_.wind(child, call_, look)));
    if (renamed) continue;
    if (resolve_stray(child, made)) return Void{};
    return group_.raise(
        Errno::io,
        fmt::format("{}: cannot set the gfid of this directory on {}; see that brick's log",
                    describe(place_), group_[child].xlator->name()));
  }
  TRY(const bool is_undone, undo_interrupted_mkdir());
  return is_undone ? Void{} : give_gfid(request);
}

}  // namespace ashlar::replicate
