// Recognizes the directories of the trash, and heals one that a user is about to list or restore.
#include "xlators/cluster/distribute/directory/trash_directories.h"

#include <map>
#include <set>
#include <string>

#include "protocol/names/reserved_names.h"
#include "xlators/cluster/distribute/directory/directories.h"
#include "xlators/cluster/distribute/directory/view.h"
#include "xlators/cluster/distribute/namespace/linkto_repair.h"

namespace ashlar::distribute {

bool TrashDirectories::contains(Inode& directory) const {
  const InodeState* state = directory.slots().get<InodeState>(index());
  return state != nullptr && state->is_in_trash;
}

void TrashDirectories::record(const InodePtr& parent, const Iatt& stat) {
  const bool is_top = stat.gfid == trash::folder_gfid;
  if (!stat.is_dir() || !(is_top || parent)) return;
  const bool is_inside = is_top || contains(*parent);
  const InodePtr directory = inodes().intern(stat);
  if (is_inside != contains(*directory)) state_of(*directory).is_in_trash = is_inside;
}

/// The lookup creates missing copies of a directory, or the linkto file of a file. A directory is
/// added to `found`.
Result<Void> TrashDirectories::heal_name(Call& call, const Loc& loc, std::vector<InodePtr>& found) {
  Lookup look{.loc = loc};
  const Result<Lookup::Reply> reply = xlator().fop(call, look);
  if (!reply && is_absent(reply.error().code)) return Void{};
  if (!reply) return std::unexpected(reply.error());
  if (!reply->stat.is_dir()) return Void{};
  found.push_back(inodes().intern(reply->stat));
  state_of(*found.back()).is_in_trash = true;
  // The crawl of the trash will not reach the directory any more. If a brick is down, this change
  // adds the directory to the heal index.
  Setattr touch{.loc = Loc::of(found.back()), .stbuf = reply->stat, .valid = setattr_valid::atime};
  touch.xdata.set_int(trash::restore_key, 1);
  if (const Result<Setattr::Reply> touched = xlator().fop(call, touch); !touched)
    log_.warning("{}: cannot queue it for heal; run a full heal when all bricks are up: {}",
                 describe(loc), describe(touched.error()));
  return Void{};
}

/// Two subvolumes choose the same name if each keeps a file of one path in the same second. The
/// repair of that name renames one of the files.
Result<Void> TrashDirectories::repair_shared_names(Call& call, const InodePtr& directory) {
  std::map<std::string, Gfid> files;
  std::set<std::string> shared;
  const auto visit = [&](const DirEntry& entry) {
    if (entry.stat.is_dir() || entry.stat.gfid.is_null()) return true;
    if (files.emplace(entry.name, entry.stat.gfid).first->second != entry.stat.gfid)
      shared.insert(entry.name);
    return true;
  };
  const auto list = [&](Child child) {
    return directories_.for_each_entry(call, child, directory, {}, visit);
  };
  for (const Result<Void>& listed : parallel(all_, list))
    if (!listed && !is_absent(listed.error().code)) return listed;
  for (const std::string& entry : shared) {
    const Loc loc = Loc::of(directory, entry);
    TRY(const Place place, linkto_.repair(call, loc, {}));
    TRY_VOID(linkto_.check_no_stray(loc, place));
  }
  return Void{};
}

void TrashDirectories::prepare_listing(const Call& caller, const InodePtr& directory) {
  if (!contains(*directory)) return;
  Call call = as_root(caller);
  if (const Result<Void> repaired = repair_shared_names(call, directory); !repaired)
    log_.warning("<gfid:{}>: the listing may omit files that share a name in the trash: {}",
                 directory->gfid().text(), describe(repaired.error()));
}

Result<Void> TrashDirectories::prepare_rename(const Call& caller, const Loc& source) {
  if (!source.parent || !contains(*source.parent)) return Void{};
  Call call = as_root(caller);
  std::vector<InodePtr> remaining;
  TRY_VOID(heal_name(call, Loc::of(source.parent, source.name), remaining));
  while (!remaining.empty()) {
    const InodePtr directory = std::move(remaining.back());
    remaining.pop_back();
    TRY_VOID(repair_shared_names(call, directory));
    std::set<std::string> names;
    for (const Child child : all_) {
      const Result<Void> listed = directories_.for_each_name(
          call, child, directory, [&](const DirEntry& entry) { names.insert(entry.name); });
      if (!listed && !is_absent(listed.error().code)) return listed;
    }
    for (const std::string& entry : names)
      TRY_VOID(heal_name(call, Loc::of(directory, entry), remaining));
  }
  return Void{};
}

}  // namespace ashlar::distribute
