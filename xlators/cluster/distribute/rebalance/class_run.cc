// The parts of a rebalance that concern storage classes (docs/internals/storage-classes.md).
//
// A run is a crawl that does only what the classes require. It leaves the volume's commit hash as
// it is, so a directory that has this hash and the right classes costs no more than its listing.
#include <mutex>

#include "xlators/cluster/distribute/layout/placement.h"
#include "xlators/cluster/distribute/rebalance/crawled_directory.h"

namespace ashlar::distribute {

bool Rebalance::has_classes() const { return placement_.classes().are_several(); }

bool Rebalance::is_class_task() const {
  return command_ == Command::class_run || command_ == Command::class_dry_run ||
         command_ == Command::class_directory;
}

/// Visits only the directory that the option class-directory names. Suspends
Result<Void> Rebalance::visit_named_directory() {
  const std::optional<Gfid> gfid = Gfid::parse(options_.class_directory);
  if (!gfid || gfid->is_null()) return raise(Errno::inval, "class-directory is not a gfid");
  Call call = call_;
  const InodePtr inode = inodes().intern(*gfid, S_IFDIR);
  TRY(const Destinations::Scope scope, destinations_.scope_of(call, inode));
  std::deque<Directory> batch;
  batch.emplace_back(Unvisited{.name = Loc::of(inode), .parent_scope = scope});
  visit_together(batch);
  return batch.front().outcome;
}

/// Whether exactly these classes have ranges of the directory, and all subvolumes have a copy.
bool Rebalance::is_laid_out_for(const Layout& layout, const ClassSet& classes) const {
  const Anomalies anomalies = layout.anomalies();
  return !anomalies.needs_ranges() && !anomalies.forbids_heal() && anomalies.missing == 0 &&
         placement_.classes().of(layout) == classes;
}

/// The classes to which a listed file is to migrate. Returns nothing if it needs no migrator.
/// is_settled  no interrupted migration has left its xattrs on the file
/// Suspends; cost as Destinations::of_file
std::optional<ClassSet> Rebalance::classify(Child child, Directory& directory,
                                            const DirEntry& entry, bool is_settled) {
  const bool is_hashed = directory.layout->child_at(rules_.hash(entry.name)) == child;
  if (command_ == Command::class_directory) {
    directory.is_consistent &= is_hashed;
    return std::nullopt;
  }
  Call call = call_;
  Result<ClassSet> classes = destinations_.of_file(call, directory.scope, child, entry);
  if (!classes) {
    directory.is_consistent = false;
    count_remaining(SkipReason::error, child, Loc::of(directory.inode, entry.name), entry.stat,
                    "cannot tell its class: " + describe(classes.error()));
    return std::nullopt;
  }
  const bool is_in_class = (*classes)[child];
  if (command_ == Command::class_dry_run) {
    if (!is_in_class) count_as_moved(child, entry, *classes);
    return std::nullopt;
  }
  // In a directory with the volume's commit hash, every file has the linkto file that it needs.
  const bool is_reachable = is_hashed || (is_class_task() && directory.has_commit_hash);
  if (is_in_class && is_settled && is_reachable) return std::nullopt;
  return *std::move(classes);
}

/// Suspends for a file with hard links.
void Rebalance::count_as_moved(Child child, const DirEntry& entry, ClassSet classes) {
  if (entry.stat.nlink > 1) {
    Migrator::Policy policy = policy_for(child, classes);
    if (const Result<Void> decided = consider_all_names(child, entry.stat, policy); !decided)
      return count_remaining(SkipReason::error, child, Loc::of(inodes().intern(entry.stat)),
                             entry.stat, "cannot tell its class: " + describe(decided.error()));
    if (!policy.with_hard_links || !counted_links_.insert(entry.stat.gfid).second) return;
    classes = std::move(policy.classes);
  }
  ++counters_.files;
  if (entry.stat.is_regular()) counters_.bytes += entry.stat.size;
  destinations_.assume_moved(entry, classes);
}

/// Makes the directory and its ranges durable, once, before a file depends on them. Suspends
Result<Void> Rebalance::sync_once(Directory& directory) {
  const std::lock_guard lock(directory.syncing);
  if (!directory.is_synced) TRY_VOID(sync_all(directory.inode));
  directory.is_synced = true;
  return Void{};
}

void Rebalance::pause() {
  constexpr Nanos wait_max = std::chrono::seconds(5);
  if (std::exchange(is_paused_, true)) return;
  const Nanos deadline = lane().now() + wait_max;
  while ((migrations_in_progress_ > 0 || layouts_in_progress_ > 0) && lane().now() < deadline)
    if (this_fiber::sleep_for(std::chrono::milliseconds(5)) == Wake::canceled) return;
}

void Rebalance::await_resume() const {
  while (is_paused_ && !is_ending()) this_fiber::sleep_for(std::chrono::milliseconds(50));
}

}  // namespace ashlar::distribute
