// Converts between class names, subvolumes and layouts.
#include "xlators/cluster/distribute/layout/classes.h"

#include <algorithm>
#include <functional>
#include <set>

namespace ashlar::distribute {

StorageClasses::StorageClasses(std::vector<std::string> names)
    : names_(std::move(names)),
      are_several_(std::ranges::adjacent_find(names_, std::not_equal_to{}) != names_.end()) {}

ClassSet StorageClasses::all() const {
  ClassSet members(names_.size(), true);
  return members;
}

ClassSet StorageClasses::named(std::string_view name) const {
  ClassSet members(names_.size());
  for (std::size_t child = 0; child < names_.size(); ++child)
    members[child] = names_[child] == name;
  return members;
}

ClassSet StorageClasses::of(const Layout& layout) const {
  if (!are_several_) return all();
  std::set<std::string_view> ranged;
  for (std::size_t child = 0; child < names_.size(); ++child)
    if (layout[child].range.takes_part()) ranged.insert(names_[child]);
  if (ranged.empty()) return of_root();
  ClassSet members(names_.size());
  for (std::size_t child = 0; child < names_.size(); ++child)
    members[child] = ranged.contains(names_[child]);
  return members;
}

ClassSet StorageClasses::of_root() const {
  return std::ranges::count(names_, default_name) > 0 ? named(default_name) : all();
}

std::string StorageClasses::text(const ClassSet& classes) const {
  std::set<std::string_view> wanted;
  for (std::size_t child = 0; child < names_.size(); ++child)
    if (classes[child]) wanted.insert(names_[child]);
  std::string list;
  for (const std::string_view name : wanted) list.append(list.empty() ? "" : ",").append(name);
  return list;
}

}  // namespace ashlar::distribute
