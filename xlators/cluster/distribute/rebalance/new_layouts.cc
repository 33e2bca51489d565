// The part of a rebalance that decides on the new layout of a directory and writes it.
#include <fmt/format.h>

#include <algorithm>

#include "protocol/cluster/shard_directory.h"
#include "xlators/cluster/distribute/directory/directories.h"
#include "xlators/cluster/distribute/directory/heal.h"
#include "xlators/cluster/distribute/directory/view.h"
#include "xlators/cluster/distribute/layout/placement.h"
#include "xlators/cluster/distribute/layout/planner.h"
#include "xlators/cluster/distribute/namespace/lock_set.h"
#include "xlators/cluster/distribute/rebalance/rebalance.h"

namespace ashlar::distribute {

/// Takes the write locks of the directory's layout on all subvolumes.
/// Suspends; cost 1 round trip, and 1 for each subvolume if another process holds a lock
Result<LockSet> Rebalance::lock_layout(const InodePtr& directory) {
  {
    LockSet locks(context_, call_);
    const auto tried = parallel(all_, [&](Child child) {
      return locks.lock_inode(child, directory, dht_keys::layout_domain, Flock::write,
                              LockSet::Wait::no);
    });
    if (std::ranges::all_of(tried, [](const auto& one) { return one.has_value(); })) return locks;
  }
  LockSet locks(context_, call_);
  for (const Child child : by_name())
    TRY_VOID(locks.lock_inode(child, directory, dht_keys::layout_domain, Flock::write));
  return locks;
}

/// The new ranges for a layout. Returns the old ones if they can stay.
Layout Rebalance::ranges_for(const Gfid& gfid, const Layout& old, const ClassSet& classes,
                             const Histogram& files) const {
  const bool uses_some_subvolumes = options_.spread > 0 && options_.spread < all_.size();
  const bool keeps_a_class = std::ranges::any_of(
      all_, [&](Child child) { return classes[child] && old[child].range.takes_part(); });
  if (uses_some_subvolumes || !keeps_a_class || old.anomalies().needs_ranges()) {
    Layout fresh = old;
    fresh.drop_ranges();
    placement_.exclude_unusable(fresh);
    placement_.exclude_other_classes(fresh, classes);
    assign_ranges(fresh, placement_.assignment_for(gfid, Range::no_commit));
    const bool are_equal = std::ranges::all_of(placement_.space(), [&](const Space& space) {
      return space.weight == placement_.space().front().weight;
    });
    if (!options_.weighted_rebalance || are_equal) keep_in_place(fresh, old, by_name());
    return fresh;
  }
  LayoutGoal goal{.subvolumes = placement_.subvolumes_for(old, classes),
                  .wants_equal_ranges = options_.equal_ranges,
                  .is_large = gfid == shard::directory_gfid,
                  .seed = rules_.hash(gfid.text()),
                  .volume = {.files = files_of_volume_}};
  for (const Space& space : placement_.space())
    goal.volume.bytes += static_cast<double>(space.used_bytes);
  const std::optional<PlannedLayout> planned = plan_ranges(old, goal, files, placed_);
  if (!planned) return old;
  if (planned->lacked_room)
    log_.info(
        "<gfid:{}>: gets equal ranges, because the neighbors of a subvolume that loses its range "
        "lack room for its files; files of other subvolumes move too",
        gfid.text());
  return planned->layout;
}

/// Reads the directory's layout and computes its new one. Empty if it needs no change, which does
/// not depend on `files`.
/// Suspends; cost 1 round trip
Result<std::optional<Rebalance::LayoutChange>> Rebalance::plan_layout(const InodePtr& inode,
                                                                      const ClassSet& classes,
                                                                      const Histogram& files) {
  Call call = call_;
  const Answers<Lookup> answers = ask_all(call, Loc::of(inode), with_own_keys({}));
  const DirectoryView view = directories_.merge(inode->gfid(), answers);
  const Anomalies anomalies = view.layout.anomalies();
  TRY_VOID(directories_.check_there(view));
  if (anomalies.down > 0)
    return raise(Errno::notconn,
                 "a subvolume is down, so layouts cannot be written; bring its bricks up and start "
                 "the task again");
  if (anomalies.failed > 0 || anomalies.missing > 0)
    return raise(Errno::io, "a subvolume lacks the directory or has another object under its name");
  for (const Child child : all_)
    if (view.layout[child].range.type != 0) return std::nullopt;  // set by the operator
  Layout fresh = ranges_for(inode->gfid(), view.layout, classes, files);
  // A job also marks ranges that stay, so that the other jobs need not examine the layout.
  const auto same = [&](Child child) {
    return view.layout[child].presence == Presence::present &&
           (!is_node_job() || view.layout[child].range.commit == Range::changed) &&
           fresh[child].range.has_bounds_of(view.layout[child].range);
  };
  if (std::ranges::all_of(all_, same)) return std::nullopt;
  // Range::no_commit would not do: a client that knows of no rebalance trusts it while a subvolume
  // is down, and a class task does not announce itself with a new commit hash.
  for (const Child child : all_) fresh[child].range.commit = Range::changed;
  return LayoutChange{.old = view.layout, .fresh = std::move(fresh)};
}

/// Counts the files of a directory. An incomplete result only makes the volume less even, and the
/// crawl reports the error when it lists the directory again.
/// Suspends; cost a listing with attributes
Histogram Rebalance::survey(const InodePtr& directory) {
  Histogram files;
  const auto outcomes = parallel(all_, [&](Child child) {
    return for_each_entry(child, directory, [&](const DirEntry& entry) {
      if (!entry.stat.is_dir() && !migration_state(entry.stat, entry.dict).is_linkto())
        files.add(rules_.hash(entry.name), entry.stat.blocks * 512);
    });
  });
  for (const Result<Void>& outcome : outcomes)
    if (!outcome)
      log_.debug("<gfid:{}>: cannot count its files: {}", directory->gfid().text(),
                 describe(outcome.error()));
  return files;
}

/// Writes the directory's new ranges under write locks on all subvolumes. Returns false if nothing
/// changed.
/// errors  nospc, io: a subdirectory would hash to a subvolume that lacks it. Suspends
Result<bool> Rebalance::fix_layout(const InodePtr& inode, const ClassSet& classes) {
  const auto attempt = [&] { return lock_and_fix_layout(inode, classes); };
  Result<bool> is_new = restart_if_locks_lost(attempt);
  if (is_new || is_new.error() != Errno::io) return is_new;
  // Only under the lock on its name does a missing copy mean that a directory is broken, and not
  // that it is being removed. The heal waits for that lock.
  Call call = call_;
  const Result<Void> healed = heal_.heal_path(call, inode);
  return healed || is_absent(healed.error().code) ? restart_if_locks_lost(attempt) : is_new;
}

Result<bool> Rebalance::lock_and_fix_layout(const InodePtr& inode, const ClassSet& classes) {
  Call call = call_;
  Histogram files;
  Result<Void> complete = Void{};
  // Without the locks, a directory that is being created looks broken.
  const auto first_look = plan_layout(inode, classes, files);
  if (!first_look || *first_look) {
    if (first_look && !options_.equal_ranges) files = survey(inode);
    // A sub-directory that is broken counts as a failure when the crawl comes to it.
    complete = heal_.complete_subdirectories(call, inode);
    if (!complete && complete.error() == Errno::notconn) return std::unexpected(complete.error());
  } else if (is_node_job() || is_class_task()) {
    return false;
  }
  TRY(LockSet locks, lock_layout(inode));
  call = locks.guard(call);
  TRY(const std::optional<LayoutChange> planned, plan_layout(inode, classes, files));
  if (!planned) return false;
  // Other directories are planned while this one is written.
  add_placed(placed_, planned->old, planned->fresh, files);
  if (!complete) {
    TRY(const std::optional<std::string> hidden,
        heal_.subdirectory_hidden_by(call, inode, planned->old, planned->fresh));
    if (hidden)
      return raise(complete.error() == Errno::nospc ? Errno::nospc : Errno::io,
                   fmt::format("the layout stays, because the subdirectory \"{}\" cannot be "
                               "created on its new hashed subvolume",
                               *hidden));
  }
  if (is_node_job()) TRY_VOID(stop_if_superseded());
  if (is_stopping_) return false;
  if (inode->is_root()) TRY_VOID(heal_.heal_root(call, inode));
  const Layout& fresh = planned->fresh;
  const Answers<Setxattr> written = at_some<Setxattr>(
      all_, call, [&](Child child) { return directories_.range_write(inode, fresh[child].range); });
  TRY_VOID(check_all(written));
  return true;
}

}  // namespace ashlar::distribute
