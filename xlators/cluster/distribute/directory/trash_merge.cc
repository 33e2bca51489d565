// Merges the directories that two subvolumes have created under one name in the trash.
//
// Each brick derives the gfid of such a directory from its path, and skips the gfids that are in
// use because a user has moved their directories out of the trash. If the user removes one of those
// between two deletions, the subvolumes choose different gfids.
#include <algorithm>

#include "xlators/cluster/distribute/directory/directories.h"
#include "xlators/cluster/distribute/directory/heal.h"
#include "xlators/cluster/distribute/namespace/name_locks.h"

namespace ashlar::distribute {

/// After an interruption, the entries that have not moved yet are in a directory beside the merged
/// one, whose name is its gfid.
Result<Void> DirectoryHeal::merge_in_trash(const Call& caller, const Loc& loc, const Gfid& gfid,
                                           Child child) {
  Call call = as_root(caller);
  const Loc name = Loc::of(loc.parent, loc.name);
  TRY(const NamespaceLock lock, name_locks_.lock_names(call, {name}));
  call = lock.call;
  const Answers<Lookup> answers = ask_all(call, name, {});
  const auto is_wanted = [&](const auto& answer) { return answer && answer->stat.gfid == gfid; };
  if (!answers[child]) return std::unexpected(answers[child].error());
  const Iatt& other = answers[child]->stat;
  if (is_wanted(answers[child])) return Void{};  // another client was faster
  if (!other.is_dir() || std::ranges::none_of(answers, is_wanted)) return raise(Errno::stale);
  const InodePtr from = inodes().intern(other), to = inodes().intern(gfid, S_IFDIR);
  if (Lookup look{.loc = Loc::of(to)}; at(child, call, look)) return raise(Errno::exist);

  const Loc aside = Loc::of(loc.parent, other.gfid.text());
  Rename set_aside{.from = Loc::of(loc.parent, loc.name, from), .to = aside};
  TRY_VOID(at(child, call, set_aside));
  Call owner = call;
  owner.uid = other.uid;
  owner.gid = other.gid;
  Mkdir make{.loc = name, .mode = other.mode & ALLPERMS};
  make.xdata.set_gfid(keys::gfid_req, gfid);
  TRY_VOID(at(child, owner, make));

  std::vector<std::string> entries;
  TRY_VOID(directories_.for_each_name(
      call, child, from, [&](const DirEntry& entry) { entries.push_back(entry.name); }));
  for (const std::string& entry : entries) {
    Lookup look{.loc = Loc::of(from, entry)};
    TRY(const Lookup::Reply found, at(child, call, look));
    // The brick may have put a file of this name into the new directory meanwhile.
    if (Lookup taken{.loc = Loc::of(to, entry)}; at(child, call, taken)) continue;
    Rename move{.from = Loc::of(from, entry, inodes().intern(found.stat)),
                .to = Loc::of(to, entry)};
    TRY_VOID(at(child, call, move));
  }
  Rmdir remove{.loc = Loc::of(aside.parent, aside.name, from)};
  TRY_VOID(at(child, call, remove));
  return Void{};
}

}  // namespace ashlar::distribute
