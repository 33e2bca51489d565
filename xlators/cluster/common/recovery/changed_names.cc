// Asks the bricks for their recent changes, and compares the directories among them.
#include "xlators/cluster/common/recovery/changed_names.h"

#include <algorithm>
#include <mutex>
#include <span>

#include "core/runtime/reached.h"
#include "protocol/recovery/requests.h"
#include "xlators/cluster/common/heal/anonymous_inodes.h"
#include "xlators/cluster/common/listing.h"

namespace ashlar::cluster {

Result<std::map<std::string, std::set<Gfid>>> compare_directory(ChildGroup& group, Call& call,
                                                                const InodePtr& directory,
                                                                ChildSet bricks) {
  std::map<std::pair<std::string, Gfid>, ChildSet> listed;
  for (const std::size_t brick : bricks)
    TRY_VOID(unless_gone(visit_entries_on(group, call, directory, brick, [&](DirEntry& entry) {
      if (!is_private(*directory, entry.name)) listed[{entry.name, entry.stat.gfid}].add(brick);
    })));
  std::map<std::string, std::set<Gfid>> differing;
  for (const auto& [entry, having] : listed)
    if (having != bricks) differing[entry.first].insert(entry.second);
  return differing;
}

Result<std::vector<EntryName>> ChangedNames::of(const Gfid& file) {
  constexpr std::size_t objects_at_once = 16;
  const std::lock_guard turn(searching_);
  if (!names_) {
    reached("heal: the changed directories are searched for the names of a file");
    TRY(const std::set<Gfid> changed, list_changed_objects());
    const std::vector<Gfid> objects(changed.begin(), changed.end());
    Names names;
    const auto add = [&](const Gfid& object) { return add_names_in(object, names); };
    for (std::span rest(objects); !rest.empty();) {
      if (this_fiber::stopping()) return group_.raise(Errno::canceled);
      const std::span batch = rest.first(std::min(rest.size(), objects_at_once));
      rest = rest.subspan(batch.size());
      for (const Result<Void>& added : parallel(batch, add)) TRY_VOID(added);
    }
    names_ = std::move(names);
  }
  const auto found = names_->find(file);
  return found == names_->end() ? std::vector<EntryName>() : found->second;
}

Result<std::set<Gfid>> ChangedNames::list_changed_objects() {
  const Loc root = Loc::of(group_.inodes().root());
  const Getxattr ask{.loc = root, .name_ = std::string(recovery_keys::unverified_since.text)};
  std::int64_t since_s = INT64_MAX, age_s = 0;
  for (const std::size_t brick : bricks_) {
    const Result<Getxattr::Reply> state = group_.wind(brick, call_, ask);
    if (!state && state.error() == Errno::nodata) continue;  // it is verified
    TRY_VOID(state);
    since_s = std::min(since_s, recovery_keys::unverified_in(state->dict).value_or(0));
    age_s = std::max(age_s, state->dict.get_int(recovery_keys::age).value_or(0));
  }
  std::set<Gfid> objects;
  if (since_s == INT64_MAX) return objects;
  objects.insert(Gfid::root());
  for (const std::size_t brick : bricks_)
    for (std::optional<std::int64_t> cursor = 0; cursor;) {
      Getxattr list{.loc = root, .name_ = std::string(recovery_keys::changed_objects.text)};
      list.xdata.set_int(recovery_keys::since, since_s);
      list.xdata.set_int(recovery_keys::age, age_s);
      list.xdata.set_int(recovery_keys::cursor, *cursor);
      TRY(const Getxattr::Reply page, group_.wind(brick, call_, list));
      for (const Gfid& gfid : recovery_keys::unpack_gfids(
               page.dict.get_bytes(recovery_keys::changed_objects).value_or("")))
        objects.insert(gfid);
      const std::optional<std::int64_t> next = page.dict.get_int(recovery_keys::cursor);
      if (next && *next <= *cursor)
        return group_.raise(Errno::io, "a brick has listed its changes with an invalid cursor");
      cursor = next;
    }
  return objects;
}

Result<Void> ChangedNames::add_names_in(const Gfid& object, Names& names) {
  if (object == anonymous_directory_gfid(group_)) return Void{};
  const Lookup look{.loc = Loc::of(group_.inodes().intern(object))};
  const Answers<Lookup> copies = group_.wind_all(bricks_, call_, look);
  for (const std::size_t brick : failed(copies)) TRY_VOID(check_handle_was_read(*copies[brick]));
  if (succeeded(copies).empty()) return Void{};
  const Iatt& stat = (*copies[succeeded(copies).front()])->stat;
  if (!stat.is_dir()) return Void{};
  TRY(const auto differing,
      compare_directory(group_, call_, group_.inodes().intern(stat), bricks_));
  for (const auto& [name, files] : differing)
    for (const Gfid& file : files) names[file].push_back({object, name});
  return Void{};
}

}  // namespace ashlar::cluster
