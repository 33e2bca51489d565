// Creates subdirectories on a new subvolume before it gets a range of their parent.
//
// A listing takes each subdirectory from its hashed subvolume. A new subvolume gets a directory
// only when a client looks it up. If it got a range of the parent first, listings would omit the
// subdirectories that hash to it.
#include <dirent.h>

#include <algorithm>
#include <span>

#include "protocol/names/reserved_names.h"
#include "xlators/cluster/distribute/directory/directories.h"
#include "xlators/cluster/distribute/directory/heal.h"
#include "xlators/cluster/distribute/namespace/lookup.h"

namespace ashlar::distribute {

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
  if (parent->is_root()) names.erase(root_names::trash);
  return complete_directories(caller, parent, names);
}

Result<Void> DirectoryHeal::complete_directories(const Call& caller, const InodePtr& parent,
                                                 const std::set<std::string>& wanted) {
  constexpr std::size_t batch_size = 16;
  const auto complete = [&](const std::string& entry) -> Result<Void> {
    Call call = as_root(caller);
    TRY(const Place place, lookup_.find(call, Loc::of(parent, entry), {}));
    if (!place.is_dir()) return Void{};
    TRY(const LayoutPtr layout, directories_.layout_of(call, inodes().intern(place.stat)));
    if (!layout->has(Presence::missing)) return Void{};
    return raise(Errno::io, "cannot create on all subvolumes the directory " + entry);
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

void DirectoryHeal::prepare_listing(const Call& call, const InodePtr& directory) {
  const InodeState& known = state_of(*directory);
  const bool has_new_ranges =
      known.layout && known.layout->commit() == Range::changed && !known.has_all_subdirectories;
  if (!has_new_ranges && !known.is_in_trash) return;
  const Result<Void> complete = complete_subdirectories(call, directory);
  state_of(*directory).has_all_subdirectories = complete.has_value();
  if (!complete)
    log_.warning("<gfid:{}>: cannot heal all subdirectories, so the listing may omit some: {}",
                 directory->gfid().text(), describe(complete.error()));
}

}  // namespace ashlar::distribute
