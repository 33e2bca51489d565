// Directory self-heal: missing copies, owner, mode, xattrs and ranges.
#pragma once

#include <map>
#include <set>

#include "xlators/cluster/distribute/component.h"
#include "xlators/cluster/distribute/directory/view.h"

namespace ashlar::distribute {

class Directories;
class NameLocks;
class NameLookup;
class Placement;

/// Makes the copies of a directory match. Lookups, renames, rmdir and the rebalance call it.
class DirectoryHeal : Component {
 public:
  DirectoryHeal(Context& context, Placement& placement, Directories& directories,
                NameLocks& name_locks, NameLookup& lookup)
      : Component(context),
        placement_(placement),
        directories_(directories),
        name_locks_(name_locks),
        lookup_(lookup) {}

  /// Whether the copies differ and all subvolumes answered.
  bool needs_heal(const DirectoryView& view) const;
  /// Heals a directory. If `loc` has a name, also creates missing copies. It heals the ancestors
  /// first, because after add-brick a client can reach a directory without looking up its parents.
  /// errors  noent: the directory was removed or renamed meanwhile · those of subvolumes
  /// Suspends; cost about 6 round trips, and 1 for each subvolume when ranges are written
  Result<DirectoryView> heal(Call& call, const Loc& loc, const Gfid& gfid);
  /// Creates the missing copies of a directory and of its ancestors, from the root down. Suspends;
  /// cost 2 round trips and those of heal for each level
  Result<Void> heal_path(Call& call, const InodePtr& inode);
  /// The first subvolume that has the directory.
  /// errors  stale: none has it. Suspends; cost 1 round trip for each that is asked
  Result<Child> any_copy(Call& call, const InodePtr& inode);
  /// The names that lead to a directory on the subvolume, from the root. Suspends; cost 1 round
  /// trip
  Result<std::vector<std::string>> path_on(Call& call, Child child, const InodePtr& inode);
  /// As `heal`, without the ancestors.
  /// is_renamed  `loc` is the result of a rename and is the directory's name in any case
  Result<DirectoryView> heal_one(Call& call, const Loc& loc, const Gfid& gfid,
                                 bool is_renamed = false);
  /// Heals everything but the ranges. The caller holds the namespace lock.
  Result<DirectoryView> heal_locked(Call& call, const Loc& loc, const Gfid& gfid, Child hashed);
  /// Creates one complete copy of a directory. If the subvolume has the directory under another
  /// name, a rename was interrupted, and this finishes it.
  Result<Void> make_copy(Call& call, const Loc& loc, Child child, const DirectoryView& view,
                         const Dict& xattrs);
  /// Creates a further copy of a directory that its hashed subvolume has. Anything else under the
  /// name is a leftover and is removed: a linkto file, an extra link from an interrupted rename, or
  /// an empty directory from an interrupted rmdir.
  /// errors  as check_no_rename · those of the subvolume
  /// Suspends; cost 1 round trip, 3 more with a leftover
  Result<Mkdir::Reply> make_next_copy(const Call& caller, Mkdir op, Child child);
  /// Gives the root of each new brick, which has no range, the owner, mode, xattrs and ACLs of the
  /// volume's root. They come from a copy with a range, or from the first copy if none has one. A
  /// copy with a range is trusted, so this must run before ranges are written, under the same
  /// locks.
  /// errors  notconn: a subvolume is down. New bricks that are up have been healed from the others,
  ///         but must not get a range yet
  Result<Void> heal_root(Call& call, const InodePtr& inode);
  /// Writes ranges if the layout on disk has holes, overlaps or copies without a range. Takes write
  /// locks on all subvolumes, in the order of their names.
  Result<Void> heal_ranges(Call& call, const InodePtr& inode);
  /// Reads the xattrs that heal copies from one subvolume: those of applications, ACLs and quota.
  Result<Dict> user_xattrs(Call& call, const InodePtr& inode, Child child);
  /// The subvolumes that have a directory under the name which `hashed` does not have, and of which
  /// all copies are spare.
  std::vector<Child> suspected_orphans(Child hashed, const Answers<Lookup>& answers) const;
  /// Looks up a locked name on all subvolumes, after removing orphaned directory copies and
  /// the directories that are not the name's holder.
  /// errors  notconn: a copy may be an orphan, and a subvolume that could decide it is down · as
  ///         check_no_rename · those of subvolumes
  /// Suspends; cost 1 round trip; with such a copy 2 more, and 4 for each directory in it
  Result<Answers<Lookup>> ask_all_locked(Call& call, const Loc& loc, Child hashed,
                                         const Dict& xdata);
  /// The subvolume whose object keeps a name under which the subvolumes have different objects.
  /// That is normally the one which the hashed subvolume has or points to.
  std::optional<Child> choose_holder(Child hashed, const Answers<Lookup>& answers) const;
  /// Gives all subvolumes the subdirectories that any of them has in `parent`. The caller must hold
  /// no namespace lock.
  /// errors  as complete_directories. Suspends; cost a listing of names, and that of
  ///         complete_directories
  Result<Void> complete_subdirectories(const Call& caller, const InodePtr& parent);
  /// Looks up the named subdirectories, which heals them.
  /// errors  notconn, immediately · otherwise the last error, after all names were tried
  /// Suspends; cost 2 round trips each, and their heal, 16 at a time
  Result<Void> complete_directories(const Call& caller, const InodePtr& parent,
                                    const std::set<std::string>& wanted);
  /// The attributes of the directory under this name, even if its hashed subvolume lacks it.
  /// Orphaned copies and those that a rename has left do not count. This changes no copy.
  /// errors  those of subvolumes. Suspends; cost 1 round trip, 4 or more without the hashed copy
  Result<std::optional<Iatt>> find_without_heal(Call& call, const Loc& loc);
  /// A subdirectory that is on its hashed subvolume under the ranges `old`, but not under `fresh`.
  /// Suspends; cost a listing of names
  Result<std::optional<std::string>> subdirectory_hidden_by(const Call& caller,
                                                            const InodePtr& parent,
                                                            const Layout& old, const Layout& fresh);
  /// Completes the subdirectories of a directory whose ranges heal has changed. A rebalance does
  /// this before it writes ranges; heal cannot, because it holds locks then.
  /// In the trash, any deletion can add a subdirectory, so each listing completes them.
  /// Suspends; cost 0, or that of complete_subdirectories
  void prepare_listing(const Call& call, const InodePtr& directory);

 private:
  Result<DirectoryView> lock_and_heal(Call& caller, const Loc& loc, const Gfid& gfid,
                                      bool is_renamed);
  Result<Void> heal_current_path(Call& call, const InodePtr& inode);
  Result<Void> lock_and_heal_ranges(const Call& caller, const InodePtr& inode);
  Result<std::optional<Loc>> name_after(Call& call, const InodePtr& inode, Child hashed,
                                        const Answers<Lookup>& answers);
  Result<Void> make_missing(Call& call, const Loc& loc, const DirectoryView& view, Child source);
  Result<Void> heal_attributes(Call& call, const DirectoryView& view, std::vector<Child> copies);
  Result<Void> leave_names_in_place(Call& call, const InodePtr& inode, Layout& layout);
  Result<Void> copy_xattrs(Call& call, const InodePtr& inode, Child mds);
  Result<Void> merge_xattrs(Call& call, const InodePtr& inode);
  Result<std::optional<Loc>> name_of_all_others(Call& call, const InodePtr& inode, Child lone,
                                                const Answers<Lookup>& answers);
  Result<std::optional<Loc>> other_name(Call& call, Child child, const InodePtr& inode);
  static std::uint32_t common_commit(const DirectoryView& view);
  bool is_spare(const Result<Lookup::Reply>& copy) const;
  Result<bool> is_in_use(Call& call, Child child, const Result<Lookup::Reply>& copy);
  Result<std::map<std::string, std::set<Child>>> subdirectory_copies(const Call& caller,
                                                                     const InodePtr& parent);
  Result<bool> exists_elsewhere(Call& call, const InodePtr& directory);
  Result<Void> remove_spare_tree(Call& call, const Loc& top, Child child);
  Result<bool> remove_orphans(const Call& caller, const Loc& loc, Child hashed,
                              const Answers<Lookup>& answers);
  /// Takes a locked name from the directories other than its holder, and keeps their entries.
  /// Returns true if there were any. Suspends; cost 0, or about 4 round trips for each copy
  Result<bool> remove_rivals(const Call& caller, const Loc& loc, Child hashed,
                             const Answers<Lookup>& answers);
  Result<bool> has_other_name(Call& call, const Iatt& directory, const Answers<Lookup>& answers);
  Result<bool> set_rival_aside(Call& call, const Loc& loc, Child child, const Iatt& rival,
                               const Loc& aside);
  bool may_merge(const Loc& loc, const Iatt& rival, const Iatt& holder);
  Result<bool> resume_merges(Call& call, const Loc& loc, const DirectoryView& holder);
  Result<Void> merge_rival(Call& call, const Loc& loc, Child child, const Iatt& rival,
                           const DirectoryView& holder);

  Placement& placement_;
  Directories& directories_;
  NameLocks& name_locks_;
  NameLookup& lookup_;
};

}  // namespace ashlar::distribute
