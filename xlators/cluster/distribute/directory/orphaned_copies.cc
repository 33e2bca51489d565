// Removes copies of a directory that its rmdir missed.
//
// Clients learn of a new brick at different times. A client that knows the brick creates a copy of
// a directory there, with an empty range. A client that does not know it yet removes the directory
// from all other bricks, and may reuse the name. The remaining copy must neither bring the
// directory back nor block the new holder of the name.
#include <algorithm>
#include <ranges>

#include "xlators/cluster/distribute/directory/directories.h"
#include "xlators/cluster/distribute/directory/heal.h"

namespace ashlar::distribute {

/// Whether the copy has an empty range and is not the MDS, so that removing it loses nothing.
bool DirectoryHeal::is_spare(const Result<Lookup::Reply>& copy) const {
  if (!copy || !copy->stat.is_dir() || copy->xdata.contains(xattrs_.mds)) return false;
  const auto range = Range::parse(copy->xdata.get_bytes(xattrs_.layout).value_or(""));
  return range && !range->takes_part();
}

std::vector<Child> DirectoryHeal::suspected_orphans(Child hashed,
                                                    const Answers<Lookup>& answers) const {
  std::vector<Child> found;
  if (!answers[hashed] && !is_absent(answers[hashed].error().code)) return found;
  for (const Child child : all_) {
    const auto vouches = [&](Child other) {
      return answers[other] && answers[other]->stat.gfid == answers[child]->stat.gfid &&
             (other == hashed || !is_spare(answers[other]));
    };
    if (is_spare(answers[child]) && std::ranges::none_of(all_, vouches)) found.push_back(child);
  }
  return found;
}

Result<Answers<Lookup>> DirectoryHeal::ask_all_locked(Call& call, const Loc& loc, Child hashed,
                                                      const Dict& xdata) {
  Answers<Lookup> answers = ask_all(call, loc, with_own_keys(xdata));
  TRY_VOID(check_no_rename(call, loc, answers));
  for (const auto remove : {&DirectoryHeal::remove_orphans, &DirectoryHeal::remove_rivals}) {
    TRY(const bool has_changed, (this->*remove)(call, loc, hashed, answers));
    if (has_changed) answers = ask_all(call, loc, with_own_keys(xdata));
  }
  return answers;
}

/// Returns true if it may have removed a copy.
Result<bool> DirectoryHeal::remove_orphans(const Call& caller, const Loc& loc, Child hashed,
                                           const Answers<Lookup>& answers) {
  const std::vector<Child> suspects = suspected_orphans(hashed, answers);
  Call root = as_root(caller);
  for (const Child child : suspects) {
    // Copies of a renamed directory are left to heal, unless they block another holder of the name.
    if (!answers[hashed]) {
      TRY(const bool is_renamed, exists_elsewhere(root, inodes().intern(answers[child]->stat)));
      if (is_renamed) continue;
    }
    TRY_VOID(remove_spare_tree(root, Loc::of(loc.parent, loc.name), child));
  }
  return !suspects.empty();
}

/// Whether the directory has a copy that is not spare, under any name. Suspends; cost 1 round trip
Result<bool> DirectoryHeal::exists_elsewhere(Call& call, const InodePtr& directory) {
  const Answers<Lookup> copies = ask_all(call, Loc::of(directory), with_own_keys({}));
  for (const auto& copy : copies)
    if (copy && !is_spare(copy)) return true;
  for (const auto& copy : copies)
    if (!copy && !is_absent(copy.error().code)) return std::unexpected(copy.error());
  return false;
}

/// Removes the tree from one subvolume, but only if it consists entirely of spare copies.
Result<Void> DirectoryHeal::remove_spare_tree(Call& call, const Loc& top, Child child) {
  std::vector<Loc> tree = {top};
  for (std::size_t i = 0; i < tree.size(); ++i) {
    Lookup look{.loc = tree[i], .xdata = with_own_keys({})};
    const Result<Lookup::Reply> copy = at(child, call, look);
    if (!copy && is_absent(copy.error().code)) continue;
    if (!copy) return std::unexpected(copy.error());
    if (!is_spare(copy)) return Void{};
    const InodePtr inode = tree[i].inode = inodes().intern(copy->stat);
    TRY_VOID(directories_.for_each_name(call, child, inode, [&](const DirEntry& entry) {
      tree.push_back(Loc::of(inode, entry.name));
    }));
  }
  for (const Loc& loc : std::views::reverse(tree)) {
    Rmdir op{.loc = loc};
    TRY_VOID(unless_gone(at(child, call, op)));
  }
  log_.info(
      "{}: removed the orphaned copy on {}; a client that did not know this subvolume had removed "
      "the directory",
      describe(top), child_name(child));
  return Void{};
}

}  // namespace ashlar::distribute
