// Converts between class names, subvolumes and layouts.
#include "xlators/cluster/distribute/layout/classes.h"

#include <algorithm>
#include <functional>
#include <set>

namespace ashlar::distribute {

StorageClasses::StorageClasses(std::vector<std::string> names,
                               std::vector<std::size_t> redundancies)
    : names_(std::move(names)),
      redundancies_(std::move(redundancies)),
      are_several_(std::ranges::adjacent_find(names_, std::not_equal_to{}) != names_.end()) {
  // The subvolumes of one class can replace each other, whatever a handwritten volfile makes them.
  if (!are_several_ || redundancies_.empty()) redundancies_.assign(names_.size(), 0);
  differ_in_redundancy_ =
      std::ranges::adjacent_find(redundancies_, std::not_equal_to{}) != redundancies_.end();
}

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
  return std::ranges::count(names_, default_name) > 0 ? named(default_name) : most_redundant(all());
}

std::size_t StorageClasses::redundancy_of(const ClassSet& classes) const {
  std::size_t highest = 0;
  for (std::size_t child = 0; child < names_.size(); ++child)
    if (classes[child]) highest = std::max(highest, redundancies_[child]);
  return highest;
}

ClassSet StorageClasses::with_at_least(std::size_t redundancy) const {
  ClassSet members(names_.size());
  for (std::size_t child = 0; child < names_.size(); ++child)
    members[child] = redundancies_[child] >= redundancy;
  return members;
}

ClassSet StorageClasses::most_redundant(ClassSet classes) const {
  const std::size_t highest = redundancy_of(classes);
  for (std::size_t child = 0; child < names_.size(); ++child)
    if (redundancies_[child] < highest) classes[child] = false;
  return classes;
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
