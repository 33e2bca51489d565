// Migrates one file at a time to the subvolume where it belongs.
#pragma once

#include <vector>

#include "protocol/cluster/remaining_files.h"
#include "protocol/qos/pacer.h"
#include "xlators/cluster/distribute/layout/classes.h"
#include "xlators/cluster/distribute/namespace/lock_set.h"
#include "xlators/cluster/distribute/namespace/place.h"

namespace ashlar::distribute {

class Directories;
class Durability;
class LinktoRepair;
class MigrationSteps;
class NameLocks;
class NameLookup;
class Placement;

/// Everything that a Migrator uses of the translator. It works below the fops: it sends its
/// requests straight to the subvolumes, and has no access to MigrationClient or to open fds.
struct MigratorParts {
  Context& context;          ///< The subvolumes and the options.
  NameLookup& lookup;        ///< Finds the file that a name leads to.
  NameLocks& name_locks;     ///< Keeps rename and unlink away from the file's names.
  LinktoRepair& linkto;      ///< Creates, repairs and removes linkto files.
  Directories& directories;  ///< The layout of the parent directory.
  Placement& placement;      ///< Chooses the target; reports free space.
  MigrationSteps& steps;     ///< The protocol steps that clients also perform.
  Durability& durability;    ///< Syncs one end before the other end depends on it.
};

/// The result of an attempt to migrate a file.
enum class Verdict : std::uint8_t {
  stays,  ///< It is where it belongs, or was removed meanwhile.
  moved,
  skipped,  ///< It cannot migrate now, which is not an error; `why` has the reason.
};

using SkipReason = remaining_files::Reason;

/// Migrates files while clients use them.
///
/// promise  whatever clients do, and wherever this process or a client stops, each name leads to
///          the file with all acknowledged changes, and no name leads to two files.
/// source   docs/internals/migration.md
class Migrator : Component {
 public:
  struct Policy {
    bool even_to_fuller = false;  ///< Even if the target ends up fuller than the source.
    bool with_hard_links = false;
    qos::Pacer* pacer = nullptr;       ///< If set, the copy yields to clients between its bursts.
    bool moves_clones = false;         ///< Even a file that would stop sharing its extents.
    std::optional<Child> target = {};  ///< If set, the file goes there and not to its usual place.
    Gfid mounted_directory = {};  ///< If not null, the subdirectory that is this client's root.
    ClassSet classes = {};  ///< Where the file belongs; empty on a volume with only one class.
    bool only_between_classes = false;  ///< A file on any subvolume of `classes` stays there.
  };
  struct Outcome {
    Verdict verdict = Verdict::stays;
    std::string why;
    std::uint64_t bytes = 0;
    /// For a skipped file, unless it stays only because the policy excludes hard links.
    std::optional<SkipReason> reason = {};
  };

  Migrator(const MigratorParts& parts, const Call& call, Policy policy);

  /// Migrates the file that has this name, if it is not where it belongs.
  /// errors  what kept the file from migrating; it is still where it was. Suspends
  Result<Outcome> migrate(const Loc& name);
  /// The same for a file that a listing has just shown on `source`, and that was not migrating.
  Result<Outcome> migrate_from(const Loc& name, Child source, const Iatt& stat);
  /// The names of a file on one subvolume, read under the file lock. Empty if the data is not
  /// there.
  /// errors  noent, stale: the subvolume does not have the gfid · nodata: its bricks record no
  ///         names
  /// Suspends; cost 3 round trips
  Result<std::vector<Loc>> find_names(Child child, const Gfid& gfid);
  /// For a client: one of those names, as its graph can reach it. Sets the policy's
  /// `mounted_directory` if that is needed. Empty if the data is not on the subvolume, or if the
  /// file has hard links and the policy excludes them.
  /// errors  as find_names. Suspends; cost 4 round trips
  Result<std::optional<Loc>> name_in_mount(Child child, const Gfid& gfid, Policy& policy);

  /// Undoes the migration of a migrator that died, if there is one. The caller holds the file lock
  /// and the namespace lock. Suspends
  Result<Void> undo_interrupted(const Loc& name, const Place& place, LockSet& file_lock);

 private:
  struct Job;
  static bool is_local_xattr(std::string_view xattr);
  static Outcome skip(SkipReason reason, std::string why) {
    return {.verdict = Verdict::skipped, .why = std::move(why), .reason = reason};
  }
  Result<Outcome> lock_and_migrate(Job& job);
  Result<Outcome> stay(const Job& job);
  Result<Void> end_orphaned_migration(Job& job);
  Result<Void> check_last_target(const Job& job, const MigrationState& source);
  Result<Outcome> migrate_locked(Job& job);
  Result<std::optional<Outcome>> migrate_small_file(Job& job);
  Result<bool> make_target(Job& job);
  Result<Void> fill_target(Job& job, const Lookup::Reply& source, const MigrationState& seen);
  Result<std::optional<Outcome>> prepare(Job& job);
  Result<bool> has_ambiguous_mode(const Job& job);
  bool stays_as_clone(const Job& job, const Lookup::Reply& source) const;
  Result<Void> choose_target(Job& job);
  Result<Void> settle(Job& job);
  Result<Void> drop_duplicate(Job& job, Child other);
  Result<Void> drop_hidden_empty_file(Job& job);
  Result<bool> has_same_data(const Iatt& hidden, Child child, Child other);
  Result<Outcome> migrate_regular(Job& job);
  Result<Outcome> migrate_special(Job& job);
  Result<Void> make_special(Job& job);
  Result<Void> clear_name(Job& job, std::size_t index, Child child);
  Result<Void> remove_names(Job& job, const std::vector<Loc>& names, Child child, bool may_be_gone);
  Result<Void> add_name(Job& job, const Loc& name, Child child);
  Result<bool> drop_special_copies(Job& job);
  Result<Void> begin(Job& job);
  Result<Void> begin_source(Job& job, const MigrationState& before);
  Result<Void> sync_source(Job& job);
  Result<Void> copy(Job& job);
  Result<Void> sync_target(Job& job);
  Result<Outcome> switch_over(Job& job);
  Result<Void> block_posix_locks(Job& job);
  Result<Outcome> skip_if_locked(Job& job, const Error& refusal);
  void unblock_posix_locks(Job& job);
  static bool is_unchanged_source(const Job& job, const MigrationState& source);
  Result<Void> check_lock(const Job& job);
  Result<Outcome> swap_ends(Job& job, const MigrationState& seen);
  Result<Void> roll_back_source(Job& job, const Iatt& before);
  Result<Void> complete_target(Job& job, const MigrationState& seen);
  Result<Void> copy_xattrs(Job& job, bool acls);
  Result<Dict> xattrs_at(Job& job, Child child);
  void abandon(Job& job, const Error& why);
  Result<Void> restore_source(Job& job, const MigrationState& source, bool drops_xattrs);
  void remove_source(Job& job);
  Result<std::vector<Loc>> names_of(Job& job);
  std::vector<Loc> recorded_names(const Dict& xattrs, const std::vector<Loc>& known) const;
  Result<std::vector<Loc>> names_on(Job& job, Child child, const std::vector<Loc>& known);
  Result<std::vector<Loc>> existing_names(Job& job, Child child, const std::vector<Loc>& names);
  Result<Void> check_target(Job& job, std::size_t names_expected);
  std::optional<Outcome> space_objection(Job& job, const Iatt& stat, Child target) const;

  NameLookup& lookup_;
  NameLocks& name_locks_;
  LinktoRepair& linkto_;
  Directories& directories_;
  Placement& placement_;
  MigrationSteps& steps_;
  Durability& durability_;
  Call call_;
  const Policy policy_;
  bool distrusts_nlink_ = false;  ///< The file has more names than were counted.
};

}  // namespace ashlar::distribute
