// Which subvolumes belong to which storage class (docs/internals/storage-classes.md).
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "xlators/cluster/distribute/layout/layout.h"

namespace ashlar::distribute {

/// By child: whether the subvolume belongs to one of the classes that are meant.
using ClassSet = std::vector<bool>;

/// The class of each subvolume, and its redundancy: the number of bricks that it can lose without
/// losing data.
class StorageClasses {
 public:
  static constexpr std::string_view default_name = "default";

  /// names, redundancies  by child; without redundancies, all subvolumes have the same
  explicit StorageClasses(std::vector<std::string> names,
                          std::vector<std::size_t> redundancies = {});

  /// If not, classes have no effect.
  bool are_several() const { return are_several_; }
  const std::string& name_of(std::size_t child) const { return names_[child]; }

  ClassSet all() const;
  /// Has no member if there is no such class.
  ClassSet named(std::string_view name) const;
  ClassSet of(std::size_t child) const { return named(names_[child]); }
  /// The classes that have a range in the layout. For a layout without ranges, those of the root.
  ClassSet of(const Layout& layout) const;
  /// What the root has unless its class is set: `default`, or else the most redundant classes.
  ClassSet of_root() const;

  bool differ_in_redundancy() const { return differ_in_redundancy_; }
  std::size_t redundancy_of(std::size_t child) const { return redundancies_[child]; }
  /// The highest redundancy among the members.
  std::size_t redundancy_of(const ClassSet& classes) const;
  /// All subvolumes with this redundancy or a higher one.
  ClassSet with_at_least(std::size_t redundancy) const;
  /// The members that have the highest redundancy among them.
  ClassSet most_redundant(ClassSet classes) const;

  /// The names, separated by commas.
  std::string text(const ClassSet& classes) const;

 private:
  std::vector<std::string> names_;
  std::vector<std::size_t> redundancies_;
  bool are_several_ = false, differ_in_redundancy_ = false;
};

}  // namespace ashlar::distribute
