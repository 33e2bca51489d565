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

/// The class of each subvolume.
class StorageClasses {
 public:
  static constexpr std::string_view default_name = "default";

  /// names  by child
  explicit StorageClasses(std::vector<std::string> names);

  /// If not, classes have no effect.
  bool are_several() const { return are_several_; }
  const std::string& name_of(std::size_t child) const { return names_[child]; }

  ClassSet all() const;
  /// Has no member if there is no such class.
  ClassSet named(std::string_view name) const;
  ClassSet of(std::size_t child) const { return named(names_[child]); }
  /// The classes that have a range in the layout. For a layout without ranges, those of the root.
  ClassSet of(const Layout& layout) const;
  /// What the root has unless its class is set: `default`, or all classes if there is no `default`.
  ClassSet of_root() const;
  /// The names, separated by commas.
  std::string text(const ClassSet& classes) const;

 private:
  std::vector<std::string> names_;
  bool are_several_ = false;
};

}  // namespace ashlar::distribute
