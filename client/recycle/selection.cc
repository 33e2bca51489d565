// Separates the deletion of a tree from those that other programs have made in it.
#include "client/recycle/selection.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <ranges>
#include <set>
#include <string_view>

namespace ashlar::recycle {
namespace {

/// A directory that an interrupted restore has left contains only what that restore has chosen.
bool has_files_in_use(const Result<Directory>& directory) {
  struct stat status{};
  if (!directory || ::fstat(directory->fd(), &status) != 0) return false;  // the restore reports it
  if ((status.st_mode & 01777) == unfinished_mode) return false;
  const Result<std::vector<std::string>> names = directory->names();
  return !names || std::ranges::any_of(*names, [&](const std::string& name) {
    return ::fstatat(directory->fd(), name.c_str(), &status, AT_SYMLINK_NOFOLLOW) != 0 ||
           !S_ISDIR(status.st_mode);
  });
}

/// Returns the last process that has deleted a file in each directory. A program deletes its
/// journal or its lock file again and again, so such names count only if there are no others.
std::map<Gfid, std::uint64_t> last_deleters_in(const Contents& contents,
                                               const std::vector<const Item*>& series) {
  std::map<std::string_view, std::size_t> deletions;
  for (const Item& item : contents.items()) ++deletions[item.path];
  std::map<Gfid, std::uint64_t> of_all, of_single;
  for (const Item* item : series) {
    if (item->is_directory()) continue;
    of_all[item->entry.parent] = item->deleter();
    if (deletions[item->path] == 1) of_single[item->entry.parent] = item->deleter();
  }
  return of_single.empty() ? of_all : of_single;
}

}  // namespace

Selection select_deletions(const Directory& mount, const Contents& contents,
                           const std::vector<const Item*>& series, const std::string& top) {
  std::set<std::uint64_t> file_deleters;
  for (const Item& item : contents.items())
    if (!item.is_directory()) file_deleters.insert(item.deleter());
  const std::map<Gfid, std::uint64_t> last_deleters = last_deleters_in(contents, series);
  const auto is_of_last_deleter = [&](const Item& item) {
    const auto last = last_deleters.find(item.entry.parent);
    return last != last_deleters.end() && last->second == item.deleter();
  };
  Selection selection;
  std::set<const Item*> others;
  std::set<std::string_view> paths;
  // A directory is removed after its entries, so it is decided before them.
  for (const Item* item : std::views::reverse(series)) {
    const Parent& parent = contents.parent_of(*item);
    // rmdir(1) says nothing about the files. Those of a directory that is back may be back too.
    const bool follows_removal =
        parent.removal != nullptr &&
        (file_deleters.contains(parent.removal->deleter()) || mount.child(parent.path));
    const bool is_chosen = item->path == top ||
                           (!others.contains(parent.removal) &&
                            (follows_removal ? item->deleter() == parent.removal->deleter()
                                             : item->is_directory() || is_of_last_deleter(*item)));
    if (is_chosen) {
      selection.chosen.push_back(item);
      paths.insert(item->path);
    } else {
      others.insert(item);
      selection.is_whole =
          selection.is_whole && (follows_removal || others.contains(parent.removal));
    }
  }
  std::ranges::reverse(selection.chosen);
  for (const Item* item : series) {
    if (!others.contains(item)) continue;
    if (paths.insert(item->path).second) selection.others.push_back(item);
    if (selection.chosen.empty() || item->entry.time_ns > selection.chosen.front()->entry.time_ns)
      selection.is_whole = false;
  }
  selection.is_whole = selection.is_whole || selection.others.empty();
  return selection;
}

bool joins_surviving_files(const Directory& mount, const Contents& contents,
                           const std::vector<const Item*>& chosen, const Restore::Plan& plan) {
  std::set<std::string_view> seen;
  return std::ranges::any_of(chosen, [&](const Item* item) {
    const std::string& parent = contents.parent_of(*item).path;
    if (item->path == plan.top || seen.contains(parent)) return false;
    const auto destination = [&](std::string_view path) {
      return plan.elsewhere
                 ? plan.elsewhere->child(path.substr(plan.top.empty() ? 0 : plan.top.rfind('/')))
                 : mount.child(path);
    };
    if (item->is_directory() && destination(item->path)) return false;
    seen.insert(parent);
    return has_files_in_use(destination(parent));
  });
}

}  // namespace ashlar::recycle
