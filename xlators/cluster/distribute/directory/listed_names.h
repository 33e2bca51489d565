// What a listing has returned so far, and which names it may have missed.
#pragma once

#include <cstdint>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "core/fiber.h"

namespace ashlar::distribute {

/// Keeps a listing from returning a file twice, and collects the names of files that may have moved
/// to a subvolume that was already read, and of directories that their hashed subvolume may lack.
/// It needs about 100 bytes for each name until the directory
/// is closed or rewound.
class ListedNames {
 public:
  ListedNames() = default;
  ListedNames(const ListedNames&) = delete;
  ListedNames& operator=(const ListedNames&) = delete;
  ~ListedNames() = default;

  /// The reader continues at `offset`. It may not have consumed the entries after that, so they
  /// count as not returned. An offset that was not returned starts another listing.
  /// age  how long ago that listing may have begun through another descriptor
  void seek(std::uint64_t offset, Nanos now, Nanos age) {
    while (offset != 0 && !returned_.empty() && returned_.back().offset != offset) {
      if (Name* name = returned_.back().name) name->is_returned = false;
      returned_.pop_back();
      settled_ = 0;
    }
    if (offset != 0 && !returned_.empty()) return;
    returned_.clear();
    suspects_.clear();
    settled_ = 0;
    names_.clear();
    began_at_ = offset == 0 ? now : now - age;
    coverage_ = offset == 0 ? Coverage::reported : Coverage::partial;
  }

  /// Records a file as returned. Returns false if it was returned already.
  bool add_file(const std::string& name, std::uint64_t offset) {
    Name& known = names_[name];
    if (known.is_returned) return false;
    known.is_returned = true;
    returned_.push_back({.offset = offset, .name = &known});
    return true;
  }
  /// Records a directory as returned, even if a leftover file of that name was returned already.
  void add_directory(const std::string& name, std::uint64_t offset) {
    if (!add_file(name, offset)) returned_.push_back({.offset = offset});
  }
  std::size_t returned() const { return returned_.size(); }

  /// A file may have this name, although the subvolume that is being read does not return it.
  void suspect(const std::string& name) { add_suspect(name).may_be_file = true; }
  /// A subvolume has a directory of this name, but another subvolume is to return it.
  void suspect_directory(const std::string& name) { add_suspect(name).may_be_directory = true; }
  bool may_be_file(const std::string& name) { return names_[name].may_be_file; }
  bool may_be_directory(const std::string& name) { return names_[name].may_be_directory; }
  /// A lookup has shown that nothing has the name of this suspect.
  void set_absent(const std::string& name) { names_[name].is_absent = true; }
  /// Up to `count` suspects that are neither returned nor absent.
  std::vector<std::string> missing(std::size_t count) {
    std::vector<std::string> found;
    for (std::size_t i = settled_; i < suspects_.size() && found.size() < count; ++i) {
      const auto& [name, state] = *suspects_[i];
      if (!state.is_returned && !state.is_absent) found.push_back(name);
      if (found.empty()) settled_ = i + 1;
    }
    return found;
  }

  enum class Coverage : std::uint8_t {
    partial,     ///< The listing began through another descriptor, so nothing can be completed.
    reported,    ///< The suspects are complete, provided that each subvolume reports its removals.
    unreported,  ///< A subvolume does not remember its removals since the listing began.
    complete,    ///< Every name of the directory has been made a suspect.
  };
  Coverage coverage() const { return coverage_; }
  void set_coverage(Coverage coverage) { coverage_ = coverage; }
  Nanos began_at() const { return began_at_; }

 private:
  struct Name {
    bool is_returned = false, is_absent = false;
    bool may_be_file = false, may_be_directory = false;  ///< Either makes the name a suspect.
  };
  struct Returned {
    std::uint64_t offset = 0;
    Name* name = nullptr;  ///< Null if an earlier entry has the same name.
  };

  Name& add_suspect(const std::string& name) {
    auto& entry = *names_.try_emplace(name).first;
    if (!entry.second.may_be_file && !entry.second.may_be_directory) suspects_.push_back(&entry);
    if (std::exchange(entry.second.is_absent, false)) settled_ = 0;
    return entry.second;
  }

  std::unordered_map<std::string, Name> names_;
  std::vector<Returned> returned_;  ///< In the order of the listing.
  std::vector<std::pair<const std::string, Name>*> suspects_;
  std::size_t settled_ = 0;  ///< None of the suspects before this one is missing.
  Nanos began_at_{0};
  Coverage coverage_ = Coverage::partial;
};

}  // namespace ashlar::distribute
