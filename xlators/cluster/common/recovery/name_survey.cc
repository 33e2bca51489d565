// Follows names to their objects, and objects to their other names, on all bricks of a set.
#include "xlators/cluster/common/recovery/name_survey.h"

#include <algorithm>

#include "protocol/recovery/requests.h"
#include "xlators/cluster/common/heal/anonymous_inodes.h"
#include "xlators/cluster/common/listing.h"

namespace ashlar::cluster {

std::set<EntryName> recorded_names_in(const Dict& xdata) {
  std::set<EntryName> names;
  for (const auto& [key, value] : xdata) {
    if (!key.text().starts_with(lookup_keys::gfid2path_prefix)) continue;
    std::string text = on_disk(value);
    if (text.ends_with('\0')) text.pop_back();
    const std::optional<Gfid> parent = Gfid::parse(text.substr(0, Gfid::text_length));
    if (parent && text.size() > Gfid::text_length + 1)
      names.insert({*parent, text.substr(Gfid::text_length + 1)});
  }
  return names;
}

Result<Void> NameSurvey::run(const EntryName& first) {
  const auto take = [](auto& due) { return std::move(due.extract(due.begin()).value()); };
  TRY_VOID(add_name(first));
  for (;;) {
    if (!due_names_.empty()) {
      TRY_VOID(add_name(take(due_names_)));
    } else if (!due_objects_.empty()) {
      TRY_VOID(add_object(take(due_objects_)));
    } else if (!due_searches_.empty()) {
      TRY_VOID(search_directories(take(due_searches_)));
    } else if (!unrecorded_.empty()) {
      TRY_VOID(search_changes(take(unrecorded_)));
    } else {
      return Void{};
    }
  }
}

Loc NameSurvey::loc_of(const EntryName& name) const {
  return Loc::of(group_.inodes().intern(name.directory, S_IFDIR), name.name);
}

std::size_t NameSurvey::count_names(std::size_t brick, const Gfid& object) const {
  return static_cast<std::size_t>(
      std::ranges::count_if(names, [&](const auto& one) { return one.second[brick] == object; }));
}

std::size_t NameSurvey::count_other_links(std::size_t brick, const Gfid& object) const {
  const Object& file = objects.at(object);
  if (file.stat.is_dir() || !file.holders.contains(brick)) return 0;
  const std::size_t links = (*file.copies[brick])->stat.nlink;
  return links - std::min(links, count_names(brick, object));
}

bool NameSurvey::is_single_file() const {
  if (names.size() != 1 || objects.size() != 1) return false;
  const auto& [gfid, file] = *objects.begin();
  for (const std::size_t brick : file.holders)
    if (count_names(brick, gfid) == 0) return false;
  return !file.stat.is_dir();
}

Result<Answers<Lookup>> NameSurvey::ask(const Lookup& op) {
  Answers<Lookup> answers = group_.wind_all(bricks_, call_, op);
  for (const std::size_t brick : bricks_) {
    if (!answers[brick]) return group_.raise(Errno::notconn);
    TRY_VOID(check_handle_was_read(*answers[brick]));
    // Not every request asks for the state.
    if (const BrickState state = BrickState::read(xdata_of(*answers[brick])); !state.is_verified())
      states_[brick] = state;
  }
  ranking = Ranking(states_);
  return answers;
}

Result<Void> NameSurvey::add_name(const EntryName& name) {
  if (!seen_names_.insert(name).second) return Void{};
  Lookup look{.loc = loc_of(name)};
  recovery_keys::request(look.xdata);
  TRY(const Answers<Lookup> answers, ask(look));
  Targets targets(group_.size(), Gfid::null());
  for (const std::size_t brick : succeeded(answers)) targets[brick] = (*answers[brick])->stat.gfid;
  if (most_alike(bricks_, [&](std::size_t brick) { return targets[brick]; }) == bricks_)
    return Void{};
  due_objects_.insert(targets.begin(), targets.end());
  names[name] = std::move(targets);
  if (directories.contains(name.directory)) return Void{};
  TRY(const Answers<Lookup> parents, ask({.loc = Loc::of(look.loc.parent)}));
  directories[name.directory] = succeeded(parents);
  if (succeeded(parents) != bricks_) due_objects_.insert(name.directory);
  return Void{};
}

Result<Void> NameSurvey::add_object(const Gfid& gfid) {
  if (gfid.is_null() || gfid.is_root() || objects.contains(gfid)) return Void{};
  Lookup look{.loc = Loc::of(group_.inodes().intern(gfid)), .xdata = xdata_};
  look.xdata.set_int(lookup_keys::all_gfid2path, 0);
  look.xdata.set_int(keys::mdata, 1);
  Object& object = objects[gfid];
  TRY(object.copies, ask(look));
  for (const std::size_t brick : succeeded(object.copies)) {
    const Iatt& stat = (*object.copies[brick])->stat;
    if (!stat.is_dir() && stat.nlink == 0) continue;  // only its handle is left
    has_mixed_types |= !object.holders.empty() && stat.type() != object.stat.type();
    object.stat = stat;
    object.holders.add(brick);
  }
  if (object.stat.is_dir()) return locate_directory(object);
  due_searches_.insert(gfid);
  return locate_file(object);
}

/// The ancestors are added too: if moved directories followed different bricks, each could end up
/// below the other.
Result<Void> NameSurvey::locate_directory(Object& directory) {
  const InodePtr inode = group_.inodes().intern(directory.stat);
  for (const std::size_t brick : directory.holders) {
    const Result<Loc> place = location_of_directory(group_, call_, brick, inode);
    TRY_VOID(check_handle_was_read(place));
    if (!place) continue;
    if (place->pargfid() == anonymous_directory_gfid(group_)) {
      directory.hiding.add(brick);
    } else {
      due_names_.insert({place->pargfid(), place->name});
      due_objects_.insert(place->pargfid());
    }
  }
  return Void{};
}

/// A file can have hundreds of hard links. Those that all bricks record are not looked up.
Result<Void> NameSurvey::locate_file(Object& file) {
  std::map<EntryName, ChildSet> recorded;
  for (const std::size_t brick : file.holders) {
    const Lookup::Reply& copy = **file.copies[brick];
    const std::set<EntryName> own = recorded_names_in(copy.xdata);
    for (const EntryName& name : own) recorded[name].add(brick);
    if (own.size() < copy.stat.nlink) unrecorded_.insert(file.stat.gfid);
  }
  has_back_references &= !recorded.empty();
  for (const auto& [name, bricks] : recorded)
    if (name.directory == anonymous_directory_gfid(group_))
      file.hiding |= bricks;
    else if (bricks != bricks_ || file.stat.nlink == 1)
      due_names_.insert(name);
  const std::optional<Gfid> home = anonymous_directory_gfid(group_);
  if (!home || !unrecorded_.contains(file.stat.gfid)) return Void{};
  TRY(const Answers<Lookup> hidden, ask({.loc = loc_of({*home, file.stat.gfid.text()})}));
  file.hiding |= succeeded(hidden);
  return Void{};
}

/// The bricks that have more links of the file outside `names` than another brick has.
ChildSet NameSurvey::with_unknown_links(const Gfid& file) const {
  const Object& object = objects.at(file);
  const auto count = [&](std::size_t brick) {
    const std::size_t links = count_other_links(brick, file);
    return links - std::min<std::size_t>(links, object.hiding.contains(brick));
  };
  std::size_t fewest = SIZE_MAX;
  for (const std::size_t brick : object.holders) fewest = std::min(fewest, count(brick));
  return object.holders.where([&](std::size_t brick) { return count(brick) > fewest; });
}

/// Looks for links that no back reference shows, in the directories that are known by now.
Result<Void> NameSurvey::search_directories(const Gfid& file) {
  const ChildSet searched = with_unknown_links(file);
  for (const auto& [gfid, bricks] : directories)
    for (const std::size_t brick : searched& bricks) {
      const InodePtr directory = group_.inodes().intern(gfid, S_IFDIR);
      TRY(const auto found, names_of_file_on(group_, call_, directory, brick, file));
      for (const std::string& name : found) due_names_.insert({gfid, name});
    }
  return Void{};
}

/// Looks for the remaining links in all directories that the power loss may have affected.
Result<Void> NameSurvey::search_changes(const Gfid& file) {
  if (with_unknown_links(file).empty()) return Void{};
  TRY(const std::vector<EntryName> found, changed_.of(file));
  due_names_.insert(found.begin(), found.end());
  return Void{};
}

}  // namespace ashlar::cluster
