// Creates, removes and repairs linkto files.
#pragma once

#include "xlators/cluster/distribute/namespace/name_component.h"
#include "xlators/cluster/distribute/namespace/name_locks.h"
#include "xlators/cluster/distribute/namespace/place.h"

namespace ashlar::fsck {
struct Finding;
}

namespace ashlar::distribute {

/// Restores the rule that a name's hashed subvolume has either the data or a linkto file that
/// points to the data, and that no other subvolume has anything under the name.
class LinktoRepair : NameComponent {
 public:
  using NameComponent::NameComponent;

  /// A name that an operation has just given to a file on one subvolume.
  struct NewName {
    enum class Origin : std::uint8_t { create, link, rename };
    Origin origin;
    Child child;
    Gfid gfid;
  };

  /// Locks the name, repairs it, and returns what it leads to. Suspends; cost 3 round trips and
  /// those of the repair
  Result<Place> repair(Call& call, const Loc& loc, const Dict& xdata);
  /// For a caller that holds the namespace lock. Asks all subvolumes, removes stale linkto files
  /// and creates a missing one. A directory is returned unhealed.
  /// errors  as check_locks: without the lock, a file may have migrated between the replies ·
  ///         as check_no_rename
  /// Suspends
  Result<Place> repair_locked(Call& call, const Loc& loc, Child hashed, const Dict& xdata);
  /// Checks that `repair_locked` removed all leftovers under the name.
  /// errors  notconn: it could not. Does not suspend
  Result<Void> check_no_stray(const Loc& loc, const Place& place) const;
  /// Creates a linkto file on `child` that points to `target`.
  /// errors  exist: another object has the name · those of the subvolume
  /// Suspends; cost 1 round trip, 2 if owner and group must be set separately
  Result<Iatt> make_linkto(Call& call, const Loc& loc, Child child, Child target, const Iatt& file);
  /// Gives the linkto file on `child` the owner of `file`. Does nothing if a migrator is turning it
  /// into the file, because a chown would clear set-group-id and capabilities.
  /// Suspends; cost 1 round trip
  Result<Void> give_linkto(const Call& call, Child child, const Iatt& file);
  /// Removes the name only if it is a linkto file. A missing name is a success.
  /// even_open  also if a migrator is filling it, because the source loses the name too
  /// errors  busy: it is not a linkto file, or it is open. Suspends; cost 1 round trip
  Result<Void> remove_linkto(Call& call, const Loc& loc, Child child, bool even_open = false);
  /// Removes the linkto file of a name whose data was removed. A remaining linkto file is harmless.
  /// But if the replicas disagree about it, one may have a file that a rename in doubt was to
  /// replace.
  /// errors  io: the name may come back for that reason. Suspends; cost 1 round trip
  Result<Void> remove_final_linkto(Call& call, const Loc& loc, Child hashed);
  /// Checks that a name which was made under `lock` leads to the caller's file. If the lock was
  /// lost meanwhile, the name may lack its linkto file, or another client may have taken it.
  /// errors  exist: another object has the name, and the caller's create or link is undone ·
  ///         notconn: the name does not lead to the file, and the outcome is unknown
  /// Suspends; cost 0, or that of two repairs
  Result<Void> confirm_name(Call& call, const Loc& loc, NamespaceLock& lock, const NewName& made);
  /// Rescues the linkto files that hold the last copy of a file. `answers` are those of all
  /// subvolumes for a locked name. A complete copy becomes the file again if the name is free, and
  /// any other goes to /lost+found. Returns true if there was one.
  /// errors  those of a subvolume that may have the file; the copy must then be kept
  /// Suspends; cost 0, or 1 round trip when a linkto file holds data, and 3 more to recover it
  Result<bool> recover_last_copy(Call& call, const Loc& loc, const Answers<Lookup>& answers);
  /// The same for one linkto file that a caller without locks has found. Returns true if `child`
  /// has the file under that name afterwards. Suspends; cost 1 round trip, and that of `find` if it
  /// holds data
  Result<bool> recover_if_last_copy(const Call& call, const Loc& loc, Child child);
  /// On a volume of one subvolume: returns false if the directory's layout includes other
  /// subvolumes, which this client does not know yet.
  /// Suspends; cost 1 round trip
  Result<bool> has_all_names(Call& call, const InodePtr& directory);
  /// Renames what `child` has under the name `from` into the volume's /lost+found, durably, and
  /// returns its new path. A linkto file or a replaced file becomes an ordinary file there, and
  /// clients that have it open keep it. The caller holds the namespace lock of `from`, and may
  /// hold any other lock. `finding` says why the file is there, and is stored with it.
  /// errors  io: /lost+found cannot be used · those of subvolumes
  /// Suspends; cost about 12 round trips
  Result<std::string> move_to_lost_found(const Call& call, const Loc& from, Child child,
                                         const MigrationState& file, const fsck::Finding& finding);

 private:
  Result<std::optional<Child>> find_last_copy(Call& call, const Answers<Lookup>& answers,
                                              const Iatt& file);
  Result<Void> revive(Call& call, const Loc& loc, Child child, const MigrationState& copy);
  Result<Void> set_aside(Call& call, const Loc& loc, Child child, const MigrationState& copy);
  Result<Void> make_ordinary(Call& call, Child child, const MigrationState& linkto);
  Result<Loc> free_name_in_lost_found(Call& call, const Gfid& file);
  Result<Void> run_beside_locks(const Call& caller, std::function<Result<Void>(Call&)> work);
  Result<Void> withdraw_if_hidden(Call& call, const Loc& loc, const NewName& made);
  Result<Place> lock_and_repair(Call& call, const Loc& loc, const Dict& xdata);
  Result<Place> repair_once(Call& call, const Loc& loc, Child hashed, const Dict& xdata,
                            bool is_repeated, bool& is_migrating);
  Result<Void> link_to_data(Call& call, const Loc& loc, const Place& place,
                            const Result<Lookup::Reply>& at_hashed);
  Result<Void> point_to_data(Call& call, const Place& place);
  Result<bool> end_orphaned_migrations(Call& call, const Answers<Lookup>& answers);
  Result<bool> remove_links_under_directory(Call& caller, const Loc& loc, Child hashed,
                                            const Answers<Lookup>& answers);
  void remove_strays(Call& caller, const Loc& loc, Place& place, const Answers<Lookup>& answers);
  Result<Void> remove_stray(Call& call, const Loc& loc, const Place& place,
                            const Answers<Lookup>& answers, Child child);
  Result<Void> rename_in_trash(Call& call, const Loc& loc, Child child, const Iatt& file);
  Result<Void> check_not_reserved(Call& call, const Loc& loc, const Answers<Lookup>& answers);
  void drop_stale_flag(Call& call, const Loc& loc, Place& place);
};

}  // namespace ashlar::distribute
