// The nodeids and handles that the kernel has for entries of .meta.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace ashlar::fuse {

/// These numbers have their highest bit set, which tells them from those of the volume's objects.
/// The tree is small, so a path keeps its nodeid for the life of the mount.
class MetaNodes {
 public:
  static bool owns(std::uint64_t id) { return (id & own_bit) != 0; }

  /// Each `version` of a path has its own nodeid.
  std::uint64_t id_of(const std::string& path, std::uint32_t version = 0) {
    const auto [place, is_new] = ids_.emplace(std::pair(path, version), first_id_ + paths_.size());
    if (is_new) paths_.push_back(path);
    return place->second;
  }
  /// Returns null for an unknown nodeid.
  const std::string* path_of(std::uint64_t id) const {
    return id - first_id_ < paths_.size() ? &paths_[id - first_id_] : nullptr;
  }

  /// Keeps the content that a file has now, so that all reads of one handle agree.
  std::uint64_t open(std::string content) {
    contents_.emplace(++last_handle_, std::move(content));
    return last_handle_;
  }
  /// Returns null for an unknown handle.
  const std::string* content_of(std::uint64_t handle) const {
    const auto found = contents_.find(handle);
    return found == contents_.end() ? nullptr : &found->second;
  }
  /// Keeps the content of a file that the kernel reads without a handle, until the next call.
  void set_latest(std::uint64_t id, std::string content) { latest_[id] = std::move(content); }
  /// Returns null if there is none.
  const std::string* latest_of(std::uint64_t id) const {
    const auto found = latest_.find(id);
    return found == latest_.end() ? nullptr : &found->second;
  }
  void close(std::uint64_t handle) { contents_.erase(handle); }

  /// The numbers, for the next client of the mount.
  struct Saved {
    std::uint64_t first_id = 0, last_handle = 0;
    std::vector<std::pair<std::string, std::uint32_t>> paths;  ///< With versions, by nodeid.
    std::vector<std::pair<std::uint64_t, std::string>> contents;
  };
  Saved save() const {
    Saved saved{first_id_, last_handle_, {}, {contents_.begin(), contents_.end()}};
    saved.paths.resize(paths_.size());
    for (const auto& [path, id] : ids_) saved.paths[id - first_id_] = path;
    return saved;
  }
  void restore(const Saved& saved) {
    first_id_ = saved.first_id | own_bit;
    last_handle_ = saved.last_handle | own_bit;
    for (const auto& [path, version] : saved.paths) id_of(path, version);
    contents_.insert(saved.contents.begin(), saved.contents.end());
  }
  /// After a crash: begins the numbers at a random place, away from those that the kernel has.
  void renumber(std::uint64_t random) { first_id_ = last_handle_ = own_bit | random >> 2; }

 private:
  static constexpr std::uint64_t own_bit = std::uint64_t{1} << 63;

  std::uint64_t first_id_ = own_bit;
  std::vector<std::string> paths_;
  std::map<std::pair<std::string, std::uint32_t>, std::uint64_t> ids_;
  std::map<std::uint64_t, std::string> contents_;  ///< By handle.
  std::map<std::uint64_t, std::string> latest_;    ///< By nodeid.
  std::uint64_t last_handle_ = own_bit;
};

}  // namespace ashlar::fuse
