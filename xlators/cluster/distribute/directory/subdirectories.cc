// A directory is listed by the subvolume that its name hashes to. A new subvolume has a directory only once somebody has
// looked it up: with a range of the parent before that, it would hide the directory from everybody who does not know its name.
#include <dirent.h>

#include <algorithm>
#include <span>

#include "xlators/cluster/distribute/directory/directories.h"
#include "xlators/cluster/distribute/directory/heal.h"
#include "xlators/cluster/distribute/namespace/lookup.h"

namespace ashlar::distribute {

/// Gives all subvolumes the directories that any of them has in `parent`. For callers without locks of names.
/// errors  as complete_directories. Suspends; cost a listing of names, and that of complete_directories
Result<Void> DirectoryHeal::complete_subdirectories(const Call& caller, const InodePtr& parent) {
  std::set<std::string> names;
  const auto listed = parallel(all_, [&](Child child) -> Result<Void> {
    Call call = as_root(caller);
    return directories_.for_each_name(call, child, parent, [&](const DirEntry& entry) {
      if (entry.d_type == DT_DIR || entry.d_type == DT_UNKNOWN) names.insert(entry.name);
    });
  });
  for (const auto& outcome : listed)
    if (!outcome && !is_absent(outcome.error().code)) return outcome;
  if (parent->is_root()) names.erase(".trashcan");
  return complete_directories(caller, parent, names);
}

/// Looking for them makes them. errors  notconn, at once · else the last one, when all others are done.
/// Suspends; cost 2 round trips each, and their heal, 16 at a time
Result<Void> DirectoryHeal::complete_directories(const Call& caller, const InodePtr& parent,
                                                 const std::set<std::string>& wanted) {
  constexpr std::size_t batch_size = 16;
  const auto complete = [&](const std::string& entry) -> Result<Void> {
    Call call = as_root(caller);
    TRY(const Place place, lookup_.find(call, Loc::of(parent, entry), {}));
    if (!place.is_dir()) return Void{};
    TRY(const LayoutPtr layout, directories_.layout_of(call, inodes().intern(place.stat)));
    if (!layout->has(Presence::missing)) return Void{};
    return raise(Errno::io, "not all subvolumes can be given the directory " + entry);
  };
  const std::vector<std::string> names(wanted.begin(), wanted.end());
  Result<Void> all = Void{};
  for (std::size_t first = 0; first < names.size(); first += batch_size) {
    const std::span some =
        std::span(names).subspan(first, std::min(batch_size, names.size() - first));
    for (const Result<Void>& one : parallel(some, complete)) {
      if (!one && one.error() == Errno::notconn) return one;
      if (!one) all = one;
    }
  }
  return all;
}

/// A rebalance sees to it before it writes ranges. Heal holds locks then, and leaves it to who lists the directory.
/// Suspends; cost 0, or once that of complete_subdirectories
void DirectoryHeal::prepare_listing(const Call& call, const InodePtr& directory) {
  const InodeState& known = state_of(*directory);
  if (!known.layout || known.layout->commit() != Range::changed || known.has_all_subdirectories)
    return;
  const Result<Void> complete = complete_subdirectories(call, directory);
  state_of(*directory).has_all_subdirectories = complete.has_value();
  if (!complete)
    log_.warning("<gfid:{}>: its listing may lack directories: {}", directory->gfid().text(),
                 describe(complete.error()));
}

}  // namespace ashlar::distribute
