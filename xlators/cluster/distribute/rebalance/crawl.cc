// The walk over the directories: in which order, how many at once, and the steps of one visit.
#include <dirent.h>
#include <fcntl.h>
#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <iterator>

#include "core/runtime/reached.h"
#include "protocol/cluster/shard_directory.h"
#include "protocol/names/reserved_names.h"
#include "xlators/cluster/distribute/directory/directories.h"
#include "xlators/cluster/distribute/directory/heal.h"
#include "xlators/cluster/distribute/layout/placement.h"
#include "xlators/cluster/distribute/namespace/lookup.h"
#include "xlators/cluster/distribute/rebalance/crawled_directory.h"

namespace ashlar::distribute {

/// checkpoint  null, or the directories to skip, to which the crawl adds those that it visits
Result<Void> Rebalance::crawl(const InodePtr& top, Checkpoint* checkpoint) {
  Call call = call_;
  Result<Destinations::Scope> scope = destinations_.scope_of(call, top);
  if (!scope && (is_absent(scope.error().code) || scope.error() == Errno::again)) {
    // The directory has just been renamed. Without its path, the classes of its files are unknown,
    // and the caller has to find them again.
    if (has_classes()) return Void{};
    scope = Destinations::Scope{};
  }
  if (!scope) return std::unexpected(scope.error());
  // The last element has the lowest position.
  std::vector<Unvisited> ahead = {{.name = Loc::of(top), .parent_scope = *std::move(scope)}};
  while (!ahead.empty() && !is_ending()) {
    std::deque<Directory> batch = take_batch(ahead, checkpoint);
    TRY_VOID(visit_batch(batch));
    for (auto one = batch.rbegin(); one != batch.rend(); ++one) add_subdirectories(*one, ahead);
    if (checkpoint == nullptr || is_ending()) continue;
    for (const Directory& one : batch) checkpoint->further.insert(one.origin.position);
    checkpoint->advance_to(ahead.empty() ? Checkpoint::end : ahead.back().position);
    save_checkpoint();
  }
  return Void{};
}

/// Shards follow their files into a class, so they come last, when all other visits have ended.
bool Rebalance::comes_last(const Loc& name) const {
  return has_classes() && name.is_named() && name.parent->is_root() &&
         name.name == shard::directory_name;
}

/// Takes the directories that are visited together. Their round trips overlap, and they share
/// their syncs.
std::deque<Rebalance::Directory> Rebalance::take_batch(std::vector<Unvisited>& ahead,
                                                       const Checkpoint* checkpoint) const {
  // A visit has requests in progress on all subvolumes, so many subvolumes mean a small batch.
  const std::size_t size =
      std::clamp<std::size_t>(std::min(2 * concurrency(), 1024 / all_.size()), 4, 32);
  std::deque<Directory> batch;
  while (!ahead.empty() && batch.size() < size) {
    Unvisited& next = ahead.back();
    if (!batch.empty() && comes_last(next.name)) break;
    if (checkpoint == nullptr || !checkpoint->has_visited_tree(next.position)) {
      const bool is_visited = checkpoint != nullptr && checkpoint->has_visited(next.position);
      batch.emplace_back(std::move(next)).is_passed_through = is_visited;
    }
    ahead.pop_back();
  }
  return batch;
}

/// Each job sorts names in an order of its own, so that jobs seldom wait for the same directory.
void Rebalance::add_subdirectories(const Directory& directory,
                                   std::vector<Unvisited>& ahead) const {
  std::vector<Unvisited> found;
  found.reserve(directory.subdirectories.size());
  for (const auto& [entry, gfid] : directory.subdirectories) {
    Loc name = Loc::of(directory.inode, entry);
    std::string position = directory.origin.position + (comes_last(name) ? "1" : "0");
    if (is_node_job()) position += fmt::format("{:08x}", rules_.hash(options_.node_uuid + entry));
    position.append(entry).push_back('\0');
    found.push_back({std::move(name), directory.scope, gfid, std::move(position)});
  }
  std::ranges::sort(found, std::greater(), &Unvisited::position);
  std::ranges::move(found, std::back_inserter(ahead));
}

/// Counts the directories that fail.
/// errors  notconn: a subvolume is or was down. Suspends
Result<Void> Rebalance::visit_batch(std::deque<Directory>& batch) {
  const std::uint64_t connections = context_.connection_changes, failures = counters_.failures;
  visit_together(batch);
  for (const Directory& one : batch) {
    if (one.outcome || is_absent(one.outcome.error().code)) continue;
    if (one.outcome.error() == Errno::notconn) return one.outcome;
    count_failed_directory(one.origin.name, one.outcome.error());
  }
  if (has_begun() && counters_.failures > failures && has_lost_subvolume_since(connections))
    return raise(Errno::notconn, "a subvolume went down while files were migrating");
  return Void{};
}

/// A file with hard links migrates with all its names. It could slip past the listing of another
/// directory of the batch, which would then get the commit hash without a check of that name. So
/// such files migrate when all listings have ended, and one directory at a time. Suspends
void Rebalance::visit_together(std::deque<Directory>& batch) {
  const auto step = [&](Directory& one, Result<Void> (Rebalance::*action)(Directory&)) {
    if (!one.outcome || one.is_skipped) return Void{};
    const Result<Void> done = (this->*action)(one);
    if (one.outcome) one.outcome = done;
    return Void{};
  };
  const std::uint64_t connections = context_.connection_changes;
  for (Directory& one : batch) one.connection_changes = connections;
  const bool is_shared = batch.size() > 1 && !is_node_job();
  const auto sync_together = [&](bool Directory::* needs_sync, bool Directory::* is_done) {
    if (!is_shared || std::ranges::none_of(batch, needs_sync) || !commit_bricks(connections))
      return;
    for (Directory& one : batch) one.*is_done = true;
  };
  parallel(batch, [&](Directory& one) { return step(one, &Rebalance::open_directory); });
  sync_together(&Directory::is_new, &Directory::is_synced);
  parallel(batch, [&](Directory& one) {
    one.defers_linked_files = is_shared;
    step(one, &Rebalance::read_directory);
    return one.deferred.empty() ? step(one, &Rebalance::check_complete) : Void{};
  });
  sync_together(&Directory::is_complete, &Directory::is_committed);
  parallel(batch, [&](Directory& one) {
    return one.deferred.empty() ? step(one, &Rebalance::complete_directory) : Void{};
  });
  for (Directory& one : batch) {
    if (one.deferred.empty()) continue;
    reached("rebalance: files with hard links migrate after their batch");
    one.defers_linked_files = one.is_committed = false;
    step(one, &Rebalance::read_directory);
    step(one, &Rebalance::check_complete);
    step(one, &Rebalance::complete_directory);
  }
}

/// Tries to sync all directories with one request to each subvolume that stays. If this returns
/// false, each directory needs its own sync, which reports what a brick has lost or missed.
/// connection_changes  the count from before the first change that is to be synced
/// Suspends; cost 1 round trip
bool Rebalance::commit_bricks(std::uint64_t connection_changes) {
  if (!options_.ensure_durability || command_ == Command::class_dry_run) return false;
  const auto confirmations = parallel(all_, [&](Child child) -> Result<bool> {
    if (is_decommissioned_[child]) return true;
    Call call = call_;
    Fsyncdir sync{.fd = Fd::anonymous(inodes().root(), O_RDONLY)};
    sync.xdata.set_int(whole_commit::key, 1);
    TRY(const Fsyncdir::Reply reply, at(child, call, sync));
    return reply.xdata.contains(whole_commit::key);
  });
  if (context_.connection_changes != connection_changes) return false;
  for (const Result<bool>& confirmed : confirmations)
    if (!confirmed.value_or(false)) return false;
  reached("rebalance: one sync covers the directories of a batch");
  return true;
}

/// Looks the directory up on all subvolumes, which heals it.
/// errors  noent: its name has gone, or belongs to something else now. Suspends
Result<Void> Rebalance::find_directory(Directory& directory) {
  Call call = call_;
  const Loc& name = directory.origin.name;
  if (!name.is_named()) {
    Lookup look{.loc = name};
    TRY_VOID(xlator().fop(call, look));
    return Void{};
  }
  TRY(const Place place, lookup_.find(call, name, {}));
  if (!place.is_dir() || (directory.inode && directory.inode->gfid() != place.stat.gfid))
    return raise(Errno::noent);
  directory.inode = inodes().intern(place.stat);
  return Void{};
}

/// The first step of a visit. A job puts off what involves other subvolumes until a file needs it.
/// Suspends
Result<Void> Rebalance::open_directory(Directory& directory) {
  const Unvisited& origin = directory.origin;
  if (is_node_job() && !origin.listed_gfid.is_null())
    directory.inode = inodes().intern(origin.listed_gfid, S_IFDIR);
  else
    TRY_VOID(find_directory(directory));
  directory.scope = destinations_.enter(origin.parent_scope, origin.name, directory.inode->gfid());
  if (directory.scope.is_trash()) state_of(*directory.inode).is_in_trash = true;
  directory.is_skipped = is_class_task() && directory.scope.kind == Destinations::Scope::Kind::bin;
  if (directory.is_skipped) return Void{};
  if (!directory.is_passed_through) {
    if (is_node_job()) return Void{};
    const Result<Void> prepared = prepare_directory(directory);
    if (prepared || is_absent(prepared.error().code) || prepared.error() == Errno::notconn)
      return prepared;
    // The crawl goes on below the directory, where migrations may free the space that it lacks.
    count_failed_directory(origin.name, prepared.error());
  }
  directory.is_skipped = true;
  return find_subdirectories(directory);
}

/// Gives the directory its new layout, if this task writes one. Suspends
Result<Void> Rebalance::prepare_directory(Directory& directory) {
  Call call = call_;
  const InodePtr& inode = directory.inode;
  placement_.refresh_space(call, inode);
  const ClassSet classes = destinations_.of_directory(directory.scope);
  await_resume();
  TRY(directory.layout, directories_.layout_of(call, inode));
  if (directory.layout->has(Presence::missing) && command_ != Command::class_dry_run) {
    // The lookup only logs why its heal has failed. plan_layout() reports the other causes.
    const Result<Void> healed = heal_.heal_path(call, inode);
    if (!healed && healed.error() == Errno::nospc) return healed;
  }
  if (is_class_task()) {
    if (directory.layout->has(Presence::down))
      return raise(Errno::notconn, "a subvolume is down; bring its bricks up and start again");
  }
  if (!is_class_task() ||
      (command_ != Command::class_dry_run && !is_laid_out_for(*directory.layout, classes))) {
    ++layouts_in_progress_;
    const Result<bool> is_new = fix_layout(inode, classes);
    --layouts_in_progress_;
    TRY(directory.is_new, Result<bool>(is_new));
    TRY_VOID(directories_.refresh_layout(call, inode));
    TRY(directory.layout, directories_.layout_of(call, inode));
  }
  directory.has_commit_hash = directory.layout->commit() == commit_hash();
  if (!is_node_job() && !is_class_task()) TRY_VOID(reassign_mds(directory.origin.name, inode));
  directory.is_prepared = true;
  return Void{};
}

/// Lists the directory, and migrates its files. A listing that fails on one subvolume does not keep
/// the crawl from the subdirectories that it has seen. Suspends
Result<Void> Rebalance::read_directory(Directory& directory) {
  // The previous crawl may have left files that a lookup which trusts the commit hash would miss.
  const bool lacks_commit_hash = commit_hash() && !directory.has_commit_hash;
  // A file whose migration was interrupted may have been renamed to a place before the checkpoint.
  const bool reads_all = !is_repeat_crawl_ || has_resumed_ || directory.is_new || lacks_commit_hash;
  std::vector<Child> places;
  for (const Child child : all_)
    if (part_of(child) > 0 && (reads_all || is_decommissioned_[child])) places.push_back(child);
  const auto outcomes = parallel(places, [&](Child child) { return read(child, directory); });
  directory.migrations.join();
  for (const Result<Void>& outcome : outcomes) TRY_VOID(outcome);
  return Void{};
}

/// The commit hash makes a miss on the hashed subvolume final, so subdirectories must exist there
/// too. Suspends
Result<Void> Rebalance::check_complete(Directory& directory) {
  if (is_node_job()) return Void{};
  const bool completes = is_class_task() ? commit_hash() && !directory.has_commit_hash
                                         : command_ != Command::fix_layout;
  std::set<std::string> names;
  for (const auto& [entry, gfid] : directory.subdirectories) names.insert(names.end(), entry);
  directory.is_complete = completes && directory.is_consistent && !directory.scope.is_trash() &&
                          !is_ending() && heal_.complete_directories(call_, directory.inode, names);
  return Void{};
}

/// The last step of a visit. All names must be durable before the commit hash. A job leaves the
/// sync of a directory without migrations to the final crawl. Suspends
Result<Void> Rebalance::complete_directory(Directory& directory) {
  if (is_node_job()) return Void{};
  if (directory.is_complete) {
    if (!directory.is_committed) TRY_VOID(sync_all(directory.inode));
    const bool has_reconnected = directory.connection_changes != context_.connection_changes;
    write_commit_hash(directory.inode, *directory.layout, has_reconnected);
    return Void{};
  }
  return is_class_task() && !directory.is_new ? Void{} : sync_once(directory);
}

/// For a directory whose files are not to migrate. Suspends
Result<Void> Rebalance::find_subdirectories(Directory& directory) {
  const auto outcomes = parallel(all_, [&](Child child) {
    Call call = call_;
    return directories_.for_each_name(call, child, directory.inode, [&](const DirEntry& entry) {
      if (entry.d_type == DT_DIR) directory.subdirectories.try_emplace(entry.name);
    });
  });
  if (directory.inode->is_root() && !removes_bricks_)
    directory.subdirectories.erase(std::string(root_names::trash));
  for (const Result<Void>& listed : outcomes)
    if (!listed && !is_absent(listed.error().code)) return listed;
  return Void{};
}

}  // namespace ashlar::distribute
