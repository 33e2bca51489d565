// The rebalance crawl: a directory's layout first, then its files, then its subdirectories.
//
// A client that creates a name checks that its layout is the one on disk, under the parent's layout
// lock or through the brick. So no new file goes to an old location after a layout is written. A
// name that is created or renamed behind the crawl is on its hashed subvolume or has a linkto file
// there. Only when that holds for all names does the directory get the volume's commit hash, which
// lets clients treat a miss on the hashed subvolume as final.
#include "xlators/cluster/distribute/rebalance/rebalance.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/runtime/reached.h"
#include "core/text/name_text.h"
#include "core/text/text_parts.h"
#include "protocol/names/reserved_names.h"
#include "xlators/cluster/distribute/directory/directories.h"
#include "xlators/cluster/distribute/directory/heal.h"
#include "xlators/cluster/distribute/directory/view.h"
#include "xlators/cluster/distribute/durability.h"
#include "xlators/cluster/distribute/layout/placement.h"
#include "xlators/cluster/distribute/namespace/linkto_repair.h"
#include "xlators/cluster/distribute/namespace/lock_set.h"
#include "xlators/cluster/distribute/namespace/lookup.h"
#include "xlators/cluster/distribute/rebalance/crawled_directory.h"
#include "xlators/cluster/distribute/retry_limits.h"

namespace ashlar::distribute {
namespace {

SkipReason reason_for(const Error& error) {
  if (error == Errno::nospc) return SkipReason::no_room;
  return error == Errno::again ? SkipReason::changing : SkipReason::error;
}

}  // namespace

Rebalance::Rebalance(const RebalanceParts& parts, Command command)
    : Component(parts.migrator.context),
      migrator_parts_(parts.migrator),
      heal_(parts.heal),
      command_(command),
      is_node_job_(options_.rebalance_share != "off"),
      call_{.pid = pids::rebalance} {}

Rebalance::Counters Rebalance::counters() const {
  Counters now = counters_;
  if (status_ == Status::not_started) return now;
  now.run_time = (status_ == Status::in_progress ? lane().now() : ended_at_) - began_at_;
  if (status_ == Status::in_progress && files_expected_ > 0) {
    const std::uint64_t done = std::min(now.scanned, files_expected_);
    now.percent = static_cast<unsigned>(std::min<std::uint64_t>(100 * done / files_expected_, 99));
    if (done > scanned_earlier_ && awaited_.empty())
      now.time_left = std::chrono::duration_cast<Nanos>(
          (lane().now() - scanning_since_) * (static_cast<double>(files_expected_ - done) /
                                              static_cast<double>(done - scanned_earlier_)));
  }
  if (command_ == Command::fix_layout) now.scanned = 0;  // as in GlusterFS
  return now;
}

bool Rebalance::is_ending() const {
  return is_stopping_ || nursery_.is_closing() || !failure_.empty();
}

void Rebalance::run() {
  status_ = Status::in_progress;
  began_at_ = lane().now();
  log_.info("rebalance begins");
  const Result<Void> done =
      command_ == Command::examine ? examine_decommissioned() : rebalance_despite_outages();
  if (!done && failure_.empty()) failure_ = describe(done.error());
  ended_at_ = lane().now();
  status_ = !failure_.empty() ? Status::failed : is_stopping_ ? Status::stopped : Status::completed;
  if (!failure_.empty()) log_.error("rebalance failed: {}", failure_);
  log_.info("rebalance ends: {} files of {} bytes migrated, {} scanned, {} failed, {} skipped",
            counters_.files, counters_.bytes, counters_.scanned, counters_.failures,
            counters_.skipped);
}

Result<Void> Rebalance::rebalance_volume() {
  TRY_VOID(prepare());
  TRY_VOID(command_ == Command::class_directory
               ? visit_named_directory()
               : crawl(inodes().root(), keeps_checkpoints() ? &checkpoint_ : nullptr));
  if (is_node_job() || command_ == Command::class_dry_run) return Void{};
  if (removes_bricks_) TRY_VOID(drain_decommissioned());
  return sync_all(inodes().root());
}

/// Writes the volume's new commit hash, unless the task resumes. From then on a miss in a directory
/// with an older commit hash is not final.
Result<Void> Rebalance::prepare() {
  Call call = call_;
  const InodePtr root = inodes().root();
  TRY_VOID(destinations_.load());
  removes_bricks_ = !is_class_task() && std::ranges::count(is_decommissioned_, true) > 0;
  TRY(const bool resumes, resume_from_checkpoint());
  if (is_class_task() || resumes) {
    TRY_VOID(directories_.refresh_layout(call, root));  // reads the commit hash that stays
  } else if (options_.rebalance_share == "other") {
    TRY_VOID(await_first_job());
  } else if (task_hash_ != 0) {
    Setxattr hash{.loc = Loc::of(root)};
    hash.dict.set_text(DictKey(xattrs_.commit), std::to_string(task_hash_));
    TRY_VOID(check_all(at_all(call, hash)));
  }
  if (!resumes) TRY_VOID(begin_checkpoints());
  TRY_VOID(await_late_clients());
  placement_.refresh_space(call, root);
  if (is_node_job()) TRY_VOID(find_nodes());
  count_files();
  scanning_since_ = lane().now();
  scanned_earlier_ = counters_.scanned;
  return Void{};
}

/// Estimates the files of the volume, and those that this process will scan. A subvolume that
/// cannot tell counts as empty, which affects only the time estimate and the balance. Suspends
void Rebalance::count_files() {
  const auto counts = parallel(all_, [&](Child child) { return files_on(child); });
  files_of_volume_ = 0;
  files_expected_ = 0;
  for (const Child child : all_) {
    const double files = counts[child].value_or(0);
    files_of_volume_ += files;
    files_expected_ += static_cast<std::uint64_t>(files * part_of(child));
  }
}

/// Reads a virtual xattr of the subvolume's root and splits it into words. Empty if the bricks do
/// not support it.
/// Suspends; cost 1 round trip
Result<std::vector<std::string>> Rebalance::ask_bricks(Child child, std::string_view question) {
  Call call = call_;
  Getxattr ask{.loc = Loc::of(inodes().root()), .name_ = std::string(question)};
  const Result<Getxattr::Reply> reply = at(child, call, ask);
  if (reply) return nonempty_parts<std::string>(reply->dict.get_text(question).value_or(""), ' ');
  if (reply.error() == Errno::nodata || reply.error() == Errno::opnotsupp)
    return std::vector<std::string>{};
  return std::unexpected(reply.error());
}

/// Syncs a directory on every subvolume that stays in the volume. Suspends; cost 1 round trip
Result<Void> Rebalance::sync_all(const InodePtr& directory) {
  const auto outcomes = parallel(all_, [&](Child child) -> Result<Void> {
    return is_decommissioned_[child] ? Void{} : durability_.sync_directory(call_, directory, child);
  });
  for (const Result<Void>& outcome : outcomes) TRY_VOID(outcome);
  return Void{};
}

/// An estimate. GlusterFS's bricks report only the inodes in use on their whole file system.
/// Suspends
Result<double> Rebalance::files_on(Child child) {
  TRY(const std::vector<std::string> counts, ask_bricks(child, inventory_keys::count));
  double files = 0;
  for (const std::string& count : counts)
    files = std::max(files, static_cast<double>(option_text::parse_int(count).value_or(0)));
  if (counts.empty()) {
    Call call = call_;
    Statfs ask{.loc = Loc::of(inodes().root())};
    TRY(const Statfs::Reply disk, at(child, call, ask));
    files = static_cast<double>(disk.statfs.files - std::min(disk.statfs.files, disk.statfs.ffree));
  }
  return files;
}

/// The commit hash that this task gives the directories that it has completed, if any.
std::optional<std::uint32_t> Rebalance::commit_hash() const {
  if (command_ == Command::class_dry_run) return std::nullopt;
  if (is_class_task()) return context_.commit_hash;
  return task_hash_ != 0 ? std::optional(task_hash_) : std::nullopt;
}

Result<Void> Rebalance::fix_directory(const InodePtr& directory) {
  Call call = call_;
  TRY_VOID(heal_.heal_path(call, directory));
  placement_.refresh_space(call, directory);
  count_files();
  TRY(const LayoutPtr old, directories_.refresh_layout(call, directory));
  TRY_VOID(fix_layout(directory, placement_.classes_of(directory->gfid(), *old)));
  TRY_VOID(directories_.refresh_layout(call, directory));
  return sync_all(directory);
}

/// The subvolumes in lock order.
std::vector<Child> Rebalance::by_name() const {
  std::vector<Child> order = all_;
  std::ranges::sort(order, {}, [&](Child child) { return child_name(child); });
  return order;
}

/// Lists a directory on one subvolume with attributes, until the task ends. Suspends
Result<Void> Rebalance::for_each_entry(Child child, const InodePtr& directory,
                                       const std::function<void(DirEntry&)>& visit_entry) {
  if (is_ending()) return Void{};
  Dict xattrs;
  xattrs.set_int(DictKey(xattrs_.linkto), static_cast<std::int64_t>(256));
  destinations_.add_keys(xattrs);
  return directories_.for_each_entry(call_, child, directory, xattrs, [&](DirEntry& entry) {
    visit_entry(entry);
    return !is_ending();
  });
}

Result<Void> Rebalance::read(Child child, Directory& directory) {
  return for_each_entry(child, directory.inode, [&](DirEntry& entry) {
    if (directory.is_listed_again() && !directory.deferred.contains(entry.name)) return;
    if (!entry.stat.is_valid() && !fill_attributes(child, directory, entry)) return;
    // Bricks fill the trash without regard to layouts, so its files migrate only if they must.
    if (entry.stat.gfid == trash::folder_gfid && !removes_bricks_) return;
    if (entry.stat.is_dir())
      directory.subdirectories.try_emplace(entry.name, entry.stat.gfid);
    else if (command_ != Command::fix_layout)
      consider(child, directory, entry);
    else
      ++counters_.scanned;
  });
}

/// Replicate lists a file without attributes if it is pending heal, but the file must migrate like
/// any other. Returns false if it is gone or cannot be looked up; the latter counts as a failure.
/// Suspends; cost 1 round trip
bool Rebalance::fill_attributes(Child child, Directory& directory, DirEntry& entry) {
  Call call = call_;
  Lookup look{.loc = Loc::of(directory.inode, entry.name), .xdata = with_own_keys({})};
  destinations_.add_keys(look.xdata);
  Lookup again = look;
  Result<Lookup::Reply> found = at(child, call, look);
  // An object that was put directly on a brick gets its gfid from a lookup on all subvolumes.
  if (!found && found.error() == Errno::nodata && lookup_.find(call, look.loc, {}))
    found = at(child, call, again);
  if (found) {
    entry.stat = found->stat;
    entry.dict = std::move(found->xdata);
    return true;
  }
  if (is_absent(found.error().code)) return false;
  directory.is_consistent = false;
  count_remaining(SkipReason::error, child, look.loc, {}, describe(found.error()));
  return false;
}

/// Starts the file's migration if it needs one and belongs to this node. Waits while the throttle's
/// limit is reached. Suspends
void Rebalance::consider(Child child, Directory& directory, const DirEntry& entry) {
  if (!is_mine(child, entry.stat.gfid)) return;
  if (directory.scope.is_trash() && !is_decommissioned_[child]) return;
  const MigrationState listed = migration_state(entry.stat, entry.dict);
  const bool is_linkto = listed.is_linkto();
  if (!is_linkto && !directory.is_listed_again()) {
    if (!is_repeat_crawl_) ++counters_.scanned;
    if (is_decommissioned_[child]) ++found_on_decommissioned_;
  }
  // A file with the linkto xattr but without S+T is the leftover of a migrator that died. A linkto
  // file with data may be the last copy of a file.
  const bool is_done = is_linkto ? entry.stat.size == 0
                                 : listed.phase != Phase::migrating && !listed.has_linkto_xattr;
  if (is_node_job() && !may_migrate(child, directory, entry.name, is_done)) return;
  const auto hashed = directory.layout->child_at(rules_.hash(entry.name));
  ClassSet classes;
  if (!is_linkto && has_classes()) {
    std::optional<ClassSet> wanted = classify(child, directory, entry, is_done);
    if (!wanted) return;
    classes = *std::move(wanted);
  } else if ((hashed == child && is_done) || (is_class_task() && command_ != Command::class_run)) {
    return;
  }
  if (entry.stat.nlink > 1 && directory.defers_linked_files) {
    directory.deferred.insert(entry.name);
    return;
  }
  const Loc name = Loc::of(directory.inode, entry.name);
  start_migration(directory,
                  [this, &directory, name, is_linkto, child, classes, stat = entry.stat] {
                    if (!is_linkto)
                      return migrate(directory, name, child, stat, policy_for(child, classes));
                    repair_linkto(directory, name, child, stat);
                  });
}

/// Waits while the throttle's limit is reached. Suspends
void Rebalance::start_migration(Directory& directory, std::function<void()> migration) {
  const auto has_room = [this] { return migrations_in_progress_ < concurrency() || is_ending(); };
  migration_ended_.wait_until(has_room);
  pacer_.pause();
  // Other listings may have started migrations meanwhile.
  do {
    await_resume();
    if (migration_ended_.wait_until(has_room) == Wake::canceled) stop();
  } while (is_paused_ && !is_ending());
  if (is_ending()) return;
  ++migrations_in_progress_;
  directory.migrations.spawn([this, run = std::move(migration)] {
    run();
    --migrations_in_progress_;
    migration_ended_.notify_all();
  });
}

/// How a file on `child` is to migrate to `classes`.
Migrator::Policy Rebalance::policy_for(Child child, ClassSet classes) {
  // For a file with hard links, consider_all_names() completes the policy.
  return {.even_to_fuller = command_ == Command::start_force || removes_bricks_,
          .with_hard_links = is_decommissioned_[child],
          .pacer = &pacer_,
          .moves_clones = command_ == Command::start_force && !removes_bricks_,
          .classes = std::move(classes),
          .only_between_classes = is_class_task()};
}

/// Handles a linkto file that an interrupted migration or an old layout has left. Suspends
void Rebalance::repair_linkto(Directory& directory, const Loc& name, Child child,
                              const Iatt& stat) {
  Call call = call_;
  const Result<Place> place = [&]() -> Result<Place> {
    TRY_VOID(sync_once(directory));
    return linkto_.repair(call, name, {});
  }();
  const bool is_leaving = is_decommissioned_[child];
  if (place && place->cached == child && place->hashed != child && stat.size > 0) {
    found_on_decommissioned_ += is_leaving;
    // It was the last copy.
    const ClassSet classes =
        has_classes() ? destinations_.of_resident(directory.scope, child) : ClassSet{};
    return migrate(directory, name, child, place->stat, policy_for(child, classes));
  }
  if (place && has_classes() && place->hashed == child && place->has_linkto && stat.size > 0) {
    // The linkto file stays, so only a migrator, which holds the file's lock, can drop its data.
    const Child cached = *place->cached;
    Migrator::Policy in_place{.classes = placement_.classes().of(cached),
                              .only_between_classes = true};
    if (!is_decommissioned_[cached])
      migrate(directory, name, cached, place->stat, std::move(in_place));
  }
  if (place) return;
  directory.is_consistent = false;
  if (stat.size == 0 || is_absent(place.error().code)) return;
  const std::string why = fmt::format("its linkto file on {} holds data and cannot be checked: {}",
                                      child_name(child), describe(place.error()));
  if (!removes_bricks_ || is_leaving)
    count_remaining(SkipReason::error, child, name, stat, why);
  else
    log_.error("{}: {}", describe(name), why);
}

/// Whether the subvolume still has the file under that name. Suspends; cost 1 round trip
bool Rebalance::is_still_on(Child child, const Loc& name, const Gfid& gfid) {
  Call call = call_;
  Lookup look{.loc = name};
  const Result<Lookup::Reply> found = at(child, call, look);
  if (!found) return !is_absent(found.error().code);
  return found->stat.gfid == gfid && phase_of(found->stat) != Phase::linkto;
}

/// One attempt. `listed` has the attributes of the listing if they can be trusted. A file that is
/// not migrated for a reason that may pass gives the error `again`. Suspends
Result<Migrator::Outcome> Rebalance::try_to_migrate(Directory& directory, Migrator& migrator,
                                                    const Loc& name, Child child,
                                                    const Iatt* listed) {
  TRY_VOID(sync_once(directory));
  TRY(Migrator::Outcome outcome,
      listed != nullptr ? migrator.migrate_from(name, child, *listed) : migrator.migrate(name));
  // A link that a client has just added looks at first like one that the bricks do not record.
  const bool may_pass = outcome.reason == SkipReason::changing ||
                        (outcome.reason == SkipReason::unknown_links && listed != nullptr);
  if (may_pass) return raise(Errno::again, std::move(outcome.why));
  return outcome;
}

/// Migrates one file and counts the result. Clients that change the file can cancel its migration,
/// so the pause between attempts doubles.
void Rebalance::migrate(Directory& directory, const Loc& name, Child child, const Iatt& stat,
                        Migrator::Policy policy) {
  // For remove-brick, the counters report only what stays on the decommissioned bricks, and for a
  // class run what stays in the wrong class.
  const bool is_in_place =
      policy.only_between_classes && !policy.classes.empty() && policy.classes[child];
  const bool counts = !removes_bricks_ || is_decommissioned_[child];
  std::optional<Migrator> migrator;
  for (int attempt = 1;; ++attempt) {
    const bool is_as_listed = attempt == 1 && phase_of(stat) != Phase::migrating;
    const Result<Migrator::Outcome> outcome = [&]() -> Result<Migrator::Outcome> {
      if (stat.nlink > 1) TRY_VOID(consider_all_names(child, stat, policy));
      if (stat.nlink > 1 || !migrator) migrator.emplace(migrator_parts_, call_, policy);
      return try_to_migrate(directory, *migrator, name, child, is_as_listed ? &stat : nullptr);
    }();
    if (outcome) {
      // A lookup cannot rely on the linkto file of a file that looks like an end of a migration.
      if (outcome->reason == SkipReason::mode) directory.is_consistent = false;
      if (outcome->verdict == Verdict::moved) {
        ++counters_.files;
        counters_.bytes += outcome->bytes;
        save_totals();
      } else if (outcome->reason && counts && !is_in_place) {
        count_remaining(*outcome->reason, child, name, stat, outcome->why);
      }
      return;
    }
    // The missing object may be on the target, if that has lost power.
    const bool is_missing = is_absent(outcome.error().code);
    if (is_missing && !is_still_on(child, name, stat.gfid)) return;
    const bool is_busy = outcome.error() == Errno::again;
    const bool may_be_back = (is_missing || outcome.error() == Errno::notconn) &&
                             attempt < retry_limits::migration_after_loss;
    if ((is_busy || may_be_back) && attempt < retry_limits::migration && !is_ending()) {
      if (outcome.error() == Errno::notconn)
        reached("migration: the migrator starts again after a lost connection");
      this_fiber::sleep_for(std::chrono::milliseconds(1 << attempt));
      continue;
    }
    directory.is_consistent = false;
    const std::string why = describe(outcome.error());
    // After a lost connection the file may be half migrated, and its xattrs name subvolumes, which
    // are renamed when one is removed.
    if (counts || outcome.error() == Errno::notconn)
      count_remaining(reason_for(outcome.error()), child, name, stat, why, !is_busy);
    else
      log_.warning("{}: stays on {}: {}", describe(name), child_name(child), why);
    return;
  }
}

/// Logs a file that stays on `child`, and counts it as failed or skipped.
/// has_failed  a brick has returned an error, so the file counts as failed whatever the reason
/// Suspends; cost 1 round trip for the first files of each reason
void Rebalance::count_remaining(SkipReason reason, Child child, const Loc& name, const Iatt& stat,
                                std::string_view why, bool has_failed) {
  if (stat.nlink > 1 && !counted_links_.insert(stat.gfid).second) return;
  const bool is_failure = has_failed || reason == SkipReason::error;
  if (is_failure)
    log_.error("{}: not migrated: {}", describe(name), why);
  else
    log_.info("{}: skipped: {}", describe(name), why);
  ++(is_failure ? counters_.failures : counters_.skipped);
  if (++remaining_[reason].files > remaining_files::Group::paths_max) return;
  std::string path = path_of(child, name);
  remaining_[reason].paths.push_back(std::move(path));
}

/// Logs a directory that was not rebalanced, and counts it as failed, once for all crawls. Its
/// path in the report ends with a slash. Suspends; cost 2 round trips or more
void Rebalance::count_failed_directory(const Loc& name, const Error& error) {
  Call call = call_;
  const InodePtr known = name.is_named() ? name.parent : name.inode;
  const Result<Child> child = heal_.any_copy(call, known);
  const Result<std::vector<std::string>> steps = heal_.path_on(call, child.value_or(0), known);
  std::string path = steps ? "/" : describe(Loc::of(known)) + "/";
  if (steps)
    for (const std::string& step : *steps) path.append(step).append("/");
  if (name.is_named()) path.append(name.name).append("/");
  path = name_text::for_terminal(path);
  if (!failed_directories_.insert(path).second) return;
  log_.error("{}: not rebalanced: {}", path, describe(error));
  ++counters_.failures;
  remaining_files::Group& group = remaining_[reason_for(error)];
  if (++group.files <= remaining_files::Group::paths_max) group.paths.push_back(std::move(path));
}

/// The path for a report. It begins with the directory's gfid if the subvolume cannot tell more.
/// Suspends; cost 1 round trip
std::string Rebalance::path_of(Child child, const Loc& name) {
  if (!name.is_named()) return describe(name);
  Call call = call_;
  const Result<std::vector<std::string>> steps = heal_.path_on(call, child, name.parent);
  if (!steps) return name_text::for_terminal(describe(name));
  std::string path;
  for (const std::string& step : *steps) path.append("/").append(step);
  return name_text::for_terminal(path + "/" + name.name);
}

/// Gives the directory the volume's commit hash, unless a client's heal has changed the layout
/// since it was `crawled`, or a brick has reconnected and may have lost an unsynced linkto file.
void Rebalance::write_commit_hash(const InodePtr& inode, const Layout& crawled,
                                  bool has_reconnected) {
  const std::optional<std::uint32_t> hash = commit_hash();
  if (!hash) return;
  Result<LockSet> locks = lock_layout(inode);
  if (!locks) return;
  Call call = locks->guard(call_);
  const DirectoryView view =
      directories_.merge(inode->gfid(), ask_all(call, Loc::of(inode), with_own_keys({})));
  std::vector<Child> behind;
  for (const Child child : all_) {
    if (view.layout[child].presence != Presence::present) return;
    if (!view.layout[child].range.has_bounds_of(crawled[child].range)) {
      const Result<Void> changed =
          raise(Errno::io, "its layout changed while its files migrated; start the task again");
      count_failed_directory(Loc::of(inode), changed.error());
      return;
    }
    if (view.layout[child].range.commit != *hash) behind.push_back(child);
  }
  if (has_reconnected) {
    log_.info(
        "<gfid:{}> gets no commit hash, because a brick has reconnected during its crawl; "
        "lookups of missing names in it ask all subvolumes until the next rebalance",
        inode->gfid().text());
    return;
  }
  const Answers<Setxattr> written = at_some<Setxattr>(behind, call, [&](Child child) {
    Range range = view.layout[child].range;
    range.commit = *hash;
    return directories_.range_write(inode, range);
  });
  for (const auto& answer : written)
    if (!answer)
      log_.warning(
          "<gfid:{}>: cannot write the commit hash: {}; lookups of missing names in this directory "
          "ask all subvolumes",
          inode->gfid().text(), describe(answer.error()));
}

/// The number of files that migrate in parallel.
std::size_t Rebalance::concurrency() const {
  const std::string& word = options_.rebal_throttle;
  if (word == "lazy") return 2;
  if (word == "aggressive") return 64;
  if (const auto number = option_text::parse_int(word); number && *number > 0)
    return static_cast<std::size_t>(*number) * 8;
  return 16;
}

}  // namespace ashlar::distribute
