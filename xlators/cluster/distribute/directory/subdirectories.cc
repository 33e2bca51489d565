// Creates subdirectories on a new subvolume before it gets a range of their parent.
//
// A listing takes each subdirectory from its hashed subvolume. A new subvolume gets a directory
// only when a client looks it up. If it got a range of the parent first, listings would omit the
// subdirectories that hash to it. This client's listings find them nevertheless, but those of
// GlusterFS and of earlier releases do not.
#include <dirent.h>

#include <algorithm>
#include <span>

#include "protocol/names/reserved_names.h"
#include "xlators/cluster/distribute/directory/directories.h"
#include "xlators/cluster/distribute/directory/heal.h"
#include "xlators/cluster/distribute/namespace/lookup.h"

namespace ashlar::distribute {

/// For each subdirectory, the subvolumes that have it. Suspends; cost a listing of names
Result<std::map<std::string, std::set<Child>>> DirectoryHeal::subdirectory_copies(
    const Call& caller, const InodePtr& parent) {
  std::map<std::string, std::set<Child>> copies;
  const auto listed = parallel(all_, [&](Child child) -> Result<Void> {
    Call call = as_root(caller);
    return directories_.for_each_name(call, child, parent, [&](const DirEntry& entry) {
      if (entry.d_type == DT_DIR || entry.d_type == DT_UNKNOWN) copies[entry.name].insert(child);
    });
  });
  for (const auto& outcome : listed)
    if (!outcome && !is_absent(outcome.error().code)) return std::unexpected(outcome.error());
  if (parent->is_root()) copies.erase(root_names::trash);
  return copies;
}

Result<Void> DirectoryHeal::complete_subdirectories(const Call& caller, const InodePtr& parent) {
  TRY(const auto copies, subdirectory_copies(caller, parent));
  std::set<std::string> names;
  for (const auto& [entry, holders] : copies) names.insert(entry);
  return complete_directories(caller, parent, names);
}

Result<std::optional<std::string>> DirectoryHeal::subdirectory_hidden_by(const Call& caller,
                                                                         const InodePtr& parent,
                                                                         const Layout& old,
                                                                         const Layout& fresh) {
  TRY(const auto copies, subdirectory_copies(caller, parent));
  for (const auto& [entry, holders] : copies) {
    const std::uint32_t hash = rules_.hash(entry);
    const auto is_listed = [&](const Layout& layout) {
      return std::ranges::any_of(holders,
                                 [&](Child child) { return layout[child].range.contains(hash); });
    };
    if (is_listed(old) && !is_listed(fresh)) return entry;
  }
  return std::nullopt;
}

/// Whether a lookup would restore the directory from this copy: it is not spare, or it has files.
/// The subdirectories of a spare copy do not count, because they can be orphans too. Suspends
Result<bool> DirectoryHeal::is_in_use(Call& call, Child child, const Result<Lookup::Reply>& copy) {
  if (!is_spare(copy)) return true;
  bool has_entries = false;
  const Result<Void> listed = directories_.for_each_entry(call, child, inodes().intern(copy->stat),
                                                          {}, [&](const DirEntry& entry) {
                                                            has_entries = entry.d_type != DT_DIR;
                                                            return !has_entries;
                                                          });
  if (!listed && !is_absent(listed.error().code)) return std::unexpected(listed.error());
  return has_entries;
}

Result<std::optional<Iatt>> DirectoryHeal::find_without_heal(Call& call, const Loc& loc) {
  TRY(const LayoutPtr layout, directories_.layout_of(call, loc.parent));
  TRY(const Child hashed, directories_.hashed_child(*layout, loc.name));
  const Answers<Lookup> answers = ask_all(call, loc, with_own_keys({}));
  if (answers[hashed] && answers[hashed]->stat.is_dir()) return answers[hashed]->stat;
  if (answers[hashed] && !is_linkto(answers[hashed])) return std::nullopt;
  for (const Child child : all_) {
    const Result<Lookup::Reply>& copy = answers[child];
    // A directory that was created directly on a brick has no gfid, and is not part of the volume.
    if (!copy && !is_absent(copy.error().code) && copy.error() != Errno::nodata)
      return std::unexpected(copy.error());
    if (!copy || !copy->stat.is_dir()) continue;
    TRY(const bool is_used, is_in_use(call, child, copy));
    if (!is_used) continue;
    const Result<std::optional<Loc>> renamed =
        name_after(call, inodes().intern(copy->stat), hashed, answers);
    if (!renamed && !is_absent(renamed.error().code)) return std::unexpected(renamed.error());
    if (renamed && !*renamed) return copy->stat;
  }
  return std::nullopt;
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
    // The lookup only logs why its heal has failed.
    const Result<DirectoryView> healed = heal(call, Loc::of(parent, entry), place.stat.gfid);
    if (healed) directories_.cache_view(*healed);
    if (healed || is_absent(healed.error().code)) return Void{};
    return raise(healed.error() == Errno::nospc ? Errno::nospc : Errno::io,
                 "cannot create on all subvolumes the directory " + entry);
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
    log_.warning(
        "<gfid:{}>: cannot heal all subdirectories, so older clients may not list some: {}",
        directory->gfid().text(), describe(complete.error()));
}

}  // namespace ashlar::distribute
