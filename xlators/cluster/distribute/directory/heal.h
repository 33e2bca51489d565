// TODO
#pragma once

#include "xlators/cluster/distribute/component.h"
#include "xlators/cluster/distribute/directory/view.h"

namespace ashlar::distribute {

class Directories;
class NameLocks;
class NameLookup;
class Placement;

class DirectoryHeal : Component {
 public:
  DirectoryHeal(Context& context, Placement& placement, Directories& directories,
                NameLocks& name_locks, NameLookup& lookup)
      : Component(context),
        placement_(placement),
        directories_(directories),
        name_locks_(name_locks),
        lookup_(lookup) {}

  bool needs_heal(const DirectoryView& view) const;
  Result<DirectoryView> heal(Call& call, const Loc& loc, const Gfid& gfid);
  Result<Void> heal_if_there(Call& call, const Loc& loc, const Gfid& gfid);
  Result<Void> heal_path(Call& call, const InodePtr& inode);
  Result<DirectoryView> heal_one(Call& call, const Loc& loc, const Gfid& gfid,
                                 bool is_renamed = false);
  Result<DirectoryView> heal_locked(Call& call, const Loc& loc, const Gfid& gfid, Child hashed);
  Result<Void> make_copy(Call& call, const Loc& loc, Child child, const DirectoryView& view,
                         const Dict& xattrs);
  Result<Mkdir::Reply> make_next_copy(const Call& caller, Mkdir op, Child child);
  Result<Void> heal_root(Call& call, const InodePtr& inode);
  Result<Void> heal_ranges(Call& call, const InodePtr& inode);
  Result<Dict> user_xattrs(Call& call, const InodePtr& inode, Child child);
  std::vector<Child> suspected_orphans(Child hashed, const Answers<Lookup>& answers) const;
  Result<Answers<Lookup>> ask_all_locked(Call& call, const Loc& loc, Child hashed,
                                         const Dict& xdata);
  Result<Void> complete_subdirectories(const Call& caller, const InodePtr& parent);
  Result<Void> complete_directories(const Call& caller, const InodePtr& parent,
                                    const std::set<std::string>& wanted);
  void prepare_listing(const Call& call, const InodePtr& directory);

 private:
  Result<std::optional<Loc>> name_after(Call& call, const Loc& loc, const InodePtr& inode,
                                        Child hashed);
  Result<Void> make_missing(Call& call, const Loc& loc, const DirectoryView& view, Child source);
  Result<Void> heal_attributes(Call& call, const DirectoryView& view, std::vector<Child> copies);
  Result<Void> leave_names_in_place(Call& call, const InodePtr& inode, Layout& layout);
  Result<Void> copy_xattrs(Call& call, const InodePtr& inode, Child mds);
  Result<Void> merge_xattrs(Call& call, const InodePtr& inode);
  Result<std::vector<std::string>> path_on(Call& call, Child child, const InodePtr& inode);
  Result<std::optional<Loc>> name_of_all_others(Call& call, const InodePtr& inode, Child lone,
                                                const Answers<Lookup>& answers);
  Result<std::optional<Loc>> other_name(Call& call, Child child, const InodePtr& inode);
  static std::uint32_t common_commit(const DirectoryView& view);
  bool is_spare(const Result<Lookup::Reply>& copy) const;
  Result<bool> exists_elsewhere(Call& call, const InodePtr& directory);
  Result<Void> remove_spare_tree(Call& call, const Loc& top, Child child);

  Placement& placement_;
  Directories& directories_;
  NameLocks& name_locks_;
  NameLookup& lookup_;
};

}  // namespace ashlar::distribute
