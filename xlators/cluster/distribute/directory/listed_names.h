// Keeps a listing from showing a name twice.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>

#include "core/fops.h"

namespace ashlar::distribute {

/// Names that a listing has returned and that a later subvolume may have too. A running or
/// interrupted rename has its new name on two subvolumes.
class ListedNames {
 public:
  /// A caller that does not continue at the end of the last reply may not have consumed all of it,
  /// so all names are forgotten.
  void begin(std::uint64_t offset) {
    if (offset != end_ || offset == 0) subvolumes_.clear();
  }
  void end(std::span<const DirEntry> answered) {
    if (!answered.empty()) end_ = answered.back().d_off;
  }
  void add(const std::string& name, std::size_t subvolume) {
    if (subvolumes_.size() < names_max) subvolumes_.try_emplace(name, subvolume);
  }
  bool has_before(const std::string& name, std::size_t subvolume) const {
    const auto found = subvolumes_.find(name);
    return found != subvolumes_.end() && found->second < subvolume;
  }

 private:
  static constexpr std::size_t names_max = 4096;

  std::map<std::string, std::size_t> subvolumes_;
  std::uint64_t end_ = 0;
};

}  // namespace ashlar::distribute
