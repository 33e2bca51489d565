// Follows the kernel while it searches for the name of a directory that it knows by a file handle.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "core/gfid.h"

namespace ashlar::fuse {

/// One thread looks up "..", lists that parent until it sees the directory, and looks up the name.
/// If a step misses, the kernel concludes that the directory was removed and returns ESTALE, since
/// it expects to know of every rename. The bridge fails such a step with ENOMEM instead, the only
/// error that the kernel passes on. The caller's next attempt starts from the new parent.
class NameSearches {
 public:
  void begin(pid_t thread, const Gfid& directory) {
    // All threads outside the mount's pid namespace have the number 0.
    if (thread != 0) searches_[thread] = {.directory = directory};
  }
  void found_parent(pid_t thread, const Gfid& parent) {
    if (Search* search = find(thread)) search->parent = parent;
  }
  /// The kernel recognizes the directory by its inode number.
  void listed(pid_t thread, std::uint64_t ino, std::string_view name) {
    if (Search* search = find(thread); search && search->directory.ino() == ino)
      search->name = name;
  }
  /// The kernel is given a name of the object, which completes every search for one.
  void named(const Gfid& object) {
    std::erase_if(searches_, [&](const auto& one) { return one.second.directory == object; });
  }

  /// Ends the thread's search, and returns whether it has missed its directory in this listing.
  bool end_at_last_entry(pid_t thread, const Gfid& parent) {
    return !end_at_lookup(thread, parent, {}).is_null();
  }
  /// Ends the thread's search. Returns the directory that it expects under this name, or null.
  Gfid end_at_lookup(pid_t thread, const Gfid& parent, std::string_view name) {
    const auto ended = searches_.extract(thread);
    const bool is_step = ended && ended.mapped().parent == parent && ended.mapped().name == name;
    return is_step ? ended.mapped().directory : Gfid::null();
  }
  void end(pid_t thread) { searches_.erase(thread); }

 private:
  struct Search {
    Gfid directory{}, parent{};
    std::string name{};  ///< Empty until the listing has shown it.
  };
  Search* find(pid_t thread) {
    const auto found = searches_.find(thread);
    return found == searches_.end() ? nullptr : &found->second;
  }

  std::map<pid_t, Search> searches_;
};

}  // namespace ashlar::fuse
