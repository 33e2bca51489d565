// The task of a rebalance process, for `volume rebalance`, `remove-brick` and `volume class`.
#pragma once

#include <deque>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/sync.h"
#include "xlators/cluster/distribute/layout/planner.h"
#include "xlators/cluster/distribute/migration/migrator.h"
#include "xlators/cluster/distribute/namespace/lock_set.h"
#include "xlators/cluster/distribute/rebalance/checkpoint.h"
#include "xlators/cluster/distribute/rebalance/destinations.h"

namespace ashlar::distribute {

class DirectoryHeal;

/// Everything that a Rebalance uses of the translator.
struct RebalanceParts {
  /// For its migrators. The crawl itself uses these to look up and lock directories, to write
  /// layouts, to repair linkto files and to sync.
  MigratorParts migrator;
  DirectoryHeal& heal;  ///< Creates missing directories on new subvolumes.
};

/// Gives every directory its new layout and migrates every file to where it belongs. The task
/// can be stopped or killed at any moment. A new run continues from the checkpoint, if there is
/// one, and a file that is already in place costs only its entry in a listing.
/// source  docs/internals/rebalance.md
class Rebalance : Component {
 public:
  enum class Command {
    none = 0,
    start = 1,
    fix_layout = 4,
    start_force = 5,
    class_run = 16,      ///< Changes only the layouts and files that have the wrong storage class.
    class_dry_run = 17,  ///< Counts those files.
    class_directory = 18,  ///< Gives one directory the layout of its class, and migrates nothing.
    examine = 19,          ///< Seals the decommissioned subvolumes, and counts their files.
  };
  /// The numbers are those of glusterd's status replies.
  enum class Status { not_started = 0, in_progress = 1, stopped = 2, completed = 3, failed = 4 };
  struct Counters {
    std::uint64_t files = 0, bytes = 0, scanned = 0, failures = 0, skipped = 0;
    Nanos run_time{0};
    Nanos time_left{0};
    unsigned percent = 0;  ///< Of the estimated files, while the task is in progress.
  };

  Rebalance(const RebalanceParts& parts, Command command);

  /// Runs the task. Suspends until it completes, is stopped or fails.
  void run();
  /// Makes `run` return after the migrations in progress. Does not suspend.
  void stop() { is_stopping_ = true; }
  /// Begins no migration and writes no layout until `resume`. Suspends until those in progress have
  /// ended, for a few seconds at most.
  void pause();
  void resume() { is_paused_ = false; }

  /// Instead of `run`: gives one directory a new layout in the classes that it has, and migrates
  /// nothing. Suspends
  Result<Void> fix_directory(const InodePtr& directory);

  Status status() const { return status_; }
  Counters counters() const;
  const std::string& failure() const { return failure_; }
  /// The subvolume that is down and for which the task waits, or nothing.
  const std::string& awaited() const { return awaited_; }
  /// The files among the skipped and failed ones.
  const remaining_files::Groups& remaining() const { return remaining_; }

 private:
  struct Directory;
  struct Unvisited {
    Loc name;
    Destinations::Scope parent_scope;
    Gfid listed_gfid = {};
    std::string position = {};  ///< See Checkpoint.
  };
  struct LayoutChange {
    Layout old, fresh;
  };
  Result<Void> rebalance_volume();
  Result<Void> prepare();
  Result<std::vector<std::string>> ask_bricks(Child child, std::string_view question);
  Result<Void> sync_all(const InodePtr& directory);
  void count_files();
  Result<double> files_on(Child child);
  std::optional<std::uint32_t> commit_hash() const;
  std::vector<Child> by_name() const;
  Result<Void> for_each_entry(Child child, const InodePtr& directory,
                              const std::function<void(DirEntry&)>& visit_entry);
  Result<Void> read(Child child, Directory& directory);
  bool fill_attributes(Child child, Directory& directory, DirEntry& entry);
  void consider(Child child, Directory& directory, const DirEntry& entry);
  void start_migration(Directory& directory, std::function<void()> migration);
  void repair_linkto(Directory& directory, const Loc& name, Child child, const Iatt& stat);
  bool is_still_on(Child child, const Loc& name, const Gfid& gfid);
  void migrate(Directory& directory, const Loc& name, Child child, const Iatt& stat,
               Migrator::Policy policy);
  Result<Migrator::Outcome> try_to_migrate(Directory& directory, Migrator& migrator,
                                           const Loc& name, Child child, const Iatt* listed);
  void count_remaining(SkipReason reason, Child child, const Loc& name, const Iatt& stat,
                       std::string_view why, bool has_failed = false);
  void count_failed_directory(const Loc& name, const Error& error);
  std::string path_of(Child child, const Loc& name);
  Migrator::Policy policy_for(Child child, ClassSet classes);
  void write_commit_hash(const InodePtr& directory, const Layout& crawled, bool has_reconnected);
  bool is_ending() const;
  std::size_t concurrency() const;

  // crawl.cc
  Result<Void> crawl(const InodePtr& top, Checkpoint* checkpoint = nullptr);
  bool comes_last(const Loc& name) const;
  std::deque<Directory> take_batch(std::vector<Unvisited>& ahead,
                                   const Checkpoint* checkpoint) const;
  void add_subdirectories(const Directory& directory, std::vector<Unvisited>& ahead) const;
  Result<Void> visit_batch(std::deque<Directory>& batch);
  void visit_together(std::deque<Directory>& batch);
  Result<Void> find_directory(Directory& directory);
  Result<Void> open_directory(Directory& directory);
  Result<Void> prepare_directory(Directory& directory);
  Result<Void> read_directory(Directory& directory);
  Result<Void> check_complete(Directory& directory);
  Result<Void> complete_directory(Directory& directory);
  bool commit_bricks(std::uint64_t connection_changes);
  Result<Void> find_subdirectories(Directory& directory);

  // resumption.cc
  bool keeps_checkpoints() const;
  bool has_begun() const;
  std::string describe_crawl() const;
  void load_checkpoint();
  void save_checkpoint();
  void load_totals();
  void save_totals();
  Result<bool> resume_from_checkpoint();
  Result<Void> begin_checkpoints();
  void restore_counters();
  Result<Void> rebalance_despite_outages();
  bool has_lost_subvolume_since(std::uint64_t connection_changes) const;
  void await_subvolumes(Nanos deadline = never);

  // late_clients.cc
  Result<std::string> find_late_client();
  Result<Void> await_late_clients();

  // new_layouts.cc
  Result<LockSet> lock_layout(const InodePtr& directory);
  Layout ranges_for(const Gfid& gfid, const Layout& old, const ClassSet& classes,
                    const Histogram& files) const;
  Result<std::optional<LayoutChange>> plan_layout(const InodePtr& directory,
                                                  const ClassSet& classes, const Histogram& files);
  Histogram survey(const InodePtr& directory);
  Result<bool> fix_layout(const InodePtr& directory, const ClassSet& classes);
  Result<bool> lock_and_fix_layout(const InodePtr& inode, const ClassSet& classes);

  // class_run.cc
  bool has_classes() const;
  bool is_class_task() const;
  Result<Void> visit_named_directory();
  bool is_laid_out_for(const Layout& layout, const ClassSet& classes) const;
  std::optional<ClassSet> classify(Child child, Directory& directory, const DirEntry& entry,
                                   bool is_settled);
  void count_as_moved(Child child, const DirEntry& entry, ClassSet classes);
  Result<Void> sync_once(Directory& directory);
  void await_resume() const;

  // linked_files.cc
  Result<Void> consider_all_names(Child child, const Iatt& stat, Migrator::Policy& policy);
  Result<ClassSet> classes_of_names(Child child, const Iatt& stat, const std::vector<Loc>& names);

  // decommission.cc
  Result<Void> seal_bricks(Child child);
  Result<Void> examine_decommissioned();
  Result<Void> drain_decommissioned();
  Result<Void> crawl_by_handles();
  std::set<Gfid> directories_of(Child child, const std::vector<std::string>& gfids);
  Result<Void> reassign_mds(const Loc& name, const InodePtr& inode);

  // node_job.cc
  bool is_node_job() const { return is_node_job_; }
  Result<Void> find_nodes();
  double part_of(Child child) const;
  bool is_mine(Child child, const Gfid& gfid) const;
  Result<bool> is_current();
  Result<Void> await_first_job();
  Result<Void> stop_if_superseded();
  Result<Range> range_on(Child child, const InodePtr& directory);
  bool may_migrate(Child child, Directory& directory, const std::string& name, bool is_settled);
  Result<Void> prepare_unless_staying(Child child, Directory& directory, const std::string& name,
                                      bool is_settled);

  const MigratorParts migrator_parts_;
  NameLookup& lookup_ = migrator_parts_.lookup;
  NameLocks& name_locks_ = migrator_parts_.name_locks;
  LinktoRepair& linkto_ = migrator_parts_.linkto;
  Directories& directories_ = migrator_parts_.directories;
  Placement& placement_ = migrator_parts_.placement;
  Durability& durability_ = migrator_parts_.durability;
  DirectoryHeal& heal_;
  Destinations destinations_{context_, placement_, lookup_, heal_};
  const Command command_;
  const bool is_node_job_;
  const Call call_;
  std::uint32_t task_hash_ = options_.commit_hash;  ///< A task that resumes keeps its commit hash.
  Status status_ = Status::not_started;
  std::string failure_;
  Counters counters_;
  remaining_files::Groups remaining_;
  std::set<Gfid> counted_links_;  ///< Files with several names that are counted already.
  std::set<std::string> failed_directories_;  ///< The paths of those that are counted already.
  Nanos began_at_{0}, ended_at_{0};
  /// When the present attempt began, and how many files earlier ones had scanned.
  Nanos scanning_since_{0};
  std::uint64_t scanned_earlier_ = 0;
  Checkpoint checkpoint_;
  Errno checkpoint_error_ = Errno::ok, totals_error_ = Errno::ok;
  Mutex saving_totals_;
  bool has_resumed_ = false;  ///< Until the next crawl from the root has ended.
  std::string awaited_;
  std::uint64_t files_expected_ = 0;
  double files_of_volume_ = 0;
  /// By child: what it holds of the directories whose layouts this process has written.
  std::vector<Placed> placed_{all_.size()};
  std::vector<std::vector<std::string>> nodes_;  ///< By child: the nodes of its bricks.
  bool removes_bricks_ = false;
  bool is_repeat_crawl_ = false;  ///< Skips subvolumes that stay, in completed directories.
  std::uint64_t found_on_decommissioned_ = 0;  ///< Files that this crawl found there.
  bool is_stopping_ = false;
  bool is_paused_ = false;
  bool trusts_own_ranges_ = true;  ///< See prepare_unless_staying().
  std::size_t layouts_in_progress_ = 0, migrations_in_progress_ = 0;
  Condition migration_ended_;
  qos::Pacer pacer_ = qos::Pacer::below(xlator());
};

}  // namespace ashlar::distribute
