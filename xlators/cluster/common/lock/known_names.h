// The names of a locked directory, from which a client answers lookups of absent names.
#pragma once

#include <cstddef>
#include <string>
#include <unordered_set>
#include <vector>

#include "core/fops.h"

namespace ashlar::cluster {

/// A superset of the names in a directory that no other client can change.
class KnownNames {
 public:
  void add(const std::vector<std::string>& names) {
    if (names_.size() >= names_max) give_up();
    if (!is_too_large_) names_.insert(names.begin(), names.end());
  }
  /// Adds a complete listing. From then on, other names are known to be absent.
  void complete(const std::vector<DirEntry>& entries) {
    for (const DirEntry& entry : entries) names_.insert(entry.name);
    is_complete_ = true;
  }
  void give_up() {
    is_too_large_ = true;
    names_.clear();
  }
  bool lack(const std::string& name) const {
    return is_complete_ && !is_too_large_ && !names_.contains(name) && name != "." && name != "..";
  }
  /// Counts a lookup of an absent name. Returns true once, when listing the directory starts to pay
  /// off.
  bool count_miss() { return ++misses_ == misses_until_listed; }

 private:
  static constexpr int misses_until_listed = 8;
  static constexpr std::size_t names_max = 65536;
  std::unordered_set<std::string> names_;
  int misses_ = 0;
  bool is_complete_ = false, is_too_large_ = false;
};

}  // namespace ashlar::cluster
