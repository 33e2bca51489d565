// Collects the names and objects to look at, finds their paths, and orders the lines.
#include "client/journal/change_list.h"

#include <cstddef>
#include <ranges>
#include <utility>
#include <vector>

#include "core/sync.h"
#include "protocol/cluster/shard_directory.h"

namespace ashlar::journal {
namespace {

constexpr int lookups_at_once = 32, removed_depth_max = 4096;

/// Calls `examine` for the items, several at a time, until one call fails. Suspends.
template <class Items, class Examine>
Result<Void> examine_all(const Items& items, const Examine& examine) {
  Result<Void> outcome = Void{};
  auto next = items.begin();
  Nursery nursery;
  for (int i = 0; i < lookups_at_once; ++i)
    nursery.spawn([&] {
      while (outcome && next != items.end())
        if (Result<Void> done = examine(*next++); !done) outcome = std::move(done);
    });
  nursery.join();
  return outcome;
}

}  // namespace

void ChangeList::add(const Batch& batch) {
  for (const NameChange& change : batch.names) {
    if (change.pid == pids::rebalance) continue;
    // The entries of a renamed directory have no records. After a failure the type is unknown.
    const bool moves_tree =
        change.fop == NameChange::Fop::rename && (change.is_directory || change.error != Errno::ok);
    names_[change.name] |=
        moves_tree || change.fop == NameChange::Fop::unlink || change.fop == NameChange::Fop::rmdir;
    if (change.fop == NameChange::Fop::rename) names_[change.old_name] = true;
    if (change.fop == NameChange::Fop::rmdir) removed_directories_[change.gfid] = change.name;
  }
  for (const auto& [gfid, change] : batch.objects)
    if (has_modifications_ && !change.is_migration) objects_.insert(gfid);
  scanned_directories_.insert(batch.directories.begin(), batch.directories.end());
  for (const Batch::Gap& gap : batch.gaps) is_everything_ = is_everything_ || gap.since_s == 0;
}

void ChangeList::add_line(const std::string& path, Tag tag, const Gfid& directory,
                          bool is_removed) {
  if (path.empty() || is_hidden(path)) return;
  Line& line = lines_[path];
  line.is_removed = line.is_removed || is_removed;
  if (tag == Tag::removed || (tag == Tag::modified && line.tag)) return;
  line.tag = tag;
  line.directory = directory;
}

/// Returns the path from which a directory was removed, if the records tell.
Result<std::optional<std::string>> ChangeList::former_path(Gfid directory) {
  std::string below;
  for (int depth = 0; depth < removed_depth_max; ++depth) {
    const auto removed = removed_directories_.find(directory);
    if (removed == removed_directories_.end()) break;
    below = below.empty() ? removed->second.name : join(removed->second.name, below);
    directory = removed->second.parent;
    TRY(const std::optional<std::string> path, tree_.directory_path(directory));
    if (path) return join(*path, below);
  }
  return std::nullopt;
}

Result<Void> ChangeList::examine_name(const Name& name, bool is_replaced) {
  TRY(std::optional<std::string> parent, tree_.directory_path(name.parent));
  std::optional<Iatt> found;
  if (!parent) {
    // The line of the directory covers this name. Its own is for scripts that use rmdir.
    TRY(parent, former_path(name.parent));
  } else if (!is_hidden(join(*parent, name.name))) {
    TRY(found, tree_.find(name));
  }
  if (!parent) return Void{};
  const bool is_directory = found && found->is_dir();
  if (is_directory || (found && found->nlink == 1)) listed_.insert(found->gfid);
  add_line(join(*parent, name.name), found ? Tag::added : Tag::removed,
           is_directory ? found->gfid : Gfid::null(), is_replaced || !found);
  return Void{};
}

Result<Void> ChangeList::examine_object(const Gfid& gfid) {
  if (listed_.contains(gfid)) return Void{};
  TRY(const std::optional<Iatt> found, tree_.find(gfid));
  if (!found) return Void{};
  if (found->is_dir()) {
    TRY(const std::optional<std::string> path, tree_.directory_path(gfid));
    if (path) add_line(*path, Tag::modified, gfid, false);
    return Void{};
  }
  const std::vector<std::string> paths = tree_.paths(*found);
  if (paths.empty()) {
    TRY(const std::optional<Iatt> still_there, tree_.find(gfid));
    if (still_there) without_path_.insert(gfid);
  }
  for (const std::string& path : paths) {
    if (path != shard::directory_name && is_within(path, shard::directory_name))
      if (const auto file =
              Gfid::parse(path.substr(shard::directory_name.size() + 1, Gfid::text_length)))
        sharded_.insert(*file);
    // Without records, a file in the root may have taken the place of a directory.
    const bool may_replace = scanned_directories_.contains(Gfid::root()) && !path.contains('/');
    add_line(path, Tag::modified, Gfid::null(), may_replace);
  }
  return Void{};
}

Result<Void> ChangeList::examine_objects() {
  const auto examine = [this](const Gfid& gfid) { return examine_object(gfid); };
  TRY_VOID(examine_all(objects_, examine));
  TRY_VOID(examine_all(std::exchange(sharded_, {}), examine));
  if (without_path_.empty()) return Void{};
  return tree_.walk(VolumeTree::root(), [this](const VolumeTree::Entry& entry) -> Result<Void> {
    if (without_path_.contains(entry.gfid)) add_line(entry.path, Tag::modified, {}, false);
    return Void{};
  });
}

/// No line can remove the root itself, so its names are compared with those in the backup.
Result<Void> ChangeList::examine_root(const std::set<std::string>& top_names) {
  TRY(const std::vector<VolumeTree::Entry> entries, tree_.list(VolumeTree::root()));
  std::set<std::string> missing = top_names;
  for (const VolumeTree::Entry& entry : entries)
    if (missing.erase(entry.path) == 0 || is_everything_)
      add_line(entry.path, Tag::added, entry.is_directory ? entry.gfid : Gfid::null(), true);
  for (const std::string& name : missing) add_line(name, Tag::removed, {}, true);
  return Void{};
}

Result<Void> ChangeList::write(std::optional<std::set<std::string>>& top_names,
                               const Output& output) {
  if (is_everything_ || scanned_directories_.contains(Gfid::root())) {
    if (!top_names)
      return fail(Errno::nodata, {},
                  "the change journal does not cover the whole period, so the deleted files are "
                  "not known; make a new backup with --full");
    TRY_VOID(examine_root(*top_names));
  }
  if (!is_everything_) {
    TRY_VOID(examine_all(scanned_directories_, [this](const Gfid& gfid) -> Result<Void> {
      TRY(const std::optional<std::string> path, tree_.directory_path(gfid));
      if (path) add_line(*path, Tag::added, gfid, true);
      return Void{};
    }));
    TRY_VOID(examine_all(
        names_, [this](const auto& name) { return examine_name(name.first, name.second); }));
    TRY_VOID(examine_objects());
  }
  return write_lines([&](Tag tag, const std::string& path) {
    if (top_names && tag == Tag::removed) top_names->erase(path);
    if (top_names && tag != Tag::removed) top_names->emplace(first_name(path));
    return output(tag, path);
  });
}

Result<Void> ChangeList::write_lines(const Output& output) {
  for (const auto& [path, line] : std::views::reverse(lines_))
    if (line.is_removed) TRY_VOID(output(Tag::removed, path));
  const auto is_tree = [](const Line& line) {
    return line.is_removed && !line.directory.is_null();
  };
  const auto is_in_tree = [&](std::string_view path) {
    for (std::size_t end = path.find('/'); end != std::string_view::npos;
         end = path.find('/', end + 1))
      if (const auto above = lines_.find(path.substr(0, end));
          above != lines_.end() && is_tree(above->second))
        return true;
    return false;
  };
  for (const auto& [path, line] : lines_) {
    if (!line.tag || is_in_tree(path)) continue;
    TRY_VOID(output(line.is_removed ? Tag::added : *line.tag, path));
    if (is_tree(line))
      TRY_VOID(tree_.walk({path, line.directory, true}, [&](const VolumeTree::Entry& entry) {
        return output(Tag::added, entry.path);
      }));
  }
  return Void{};
}

}  // namespace ashlar::journal
