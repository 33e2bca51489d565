// SortedDirectories: the sorted names of the large directories that an S3 gateway lists.
//
// The kernel reports changed names through inotify before the system call that changes them
// returns. The names are therefore current for every later request, and no fop has to know of them.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/fops.h"
#include "core/storage/files.h"
#include "core/sync.h"

namespace ashlar::posix {

class SortedDirectories {
 public:
  /// `nursery` must be closed before this object is destroyed.
  SortedDirectories(Lane& lane, Nursery& nursery) : lane_(lane), nursery_(nursery) {}

  struct Window {
    std::vector<DirEntry> entries;
    std::string last;  ///< As sorted_window::last.
  };
  /// Returns up to `count` entries of the open directory, from the sort key `from` on. Suspends.
  /// errors  fbig: the names need too much memory · those of inotify and of the file system
  /// cost    a listing of the directory the first time, and then 1 syscall for each changed name
  Result<Window> read(int dirfd, const std::string& from, std::size_t count);

 private:
  struct Index {
    Descriptor directory;
    std::string keys;                    ///< The sort keys of the listing, each followed by NUL.
    std::vector<std::uint32_t> offsets;  ///< Into `keys`, sorted.
    std::map<std::string, bool, std::less<>> changes;  ///< Whether each sort key exists now.
    Nanos used_at{0};

    std::string_view key_at(std::uint32_t offset) const { return keys.c_str() + offset; }
    std::size_t memory_bytes() const;
    Result<Void> list();
    Result<Void> examine(const std::string& name);
    Window window(const std::string& from, std::size_t count) const;
  };
  using Indexes = std::map<int, Index>;  ///< By the watch descriptor.

  // These block.
  Result<Window> read_blocking(int dirfd, const std::string& from, std::size_t count, Nanos now);
  void apply_events();
  void drop(Indexes::iterator index);
  void make_room();

  void follow_changes();

  Lane& lane_;
  Nursery& nursery_;
  Mutex busy_;  ///< Guards the members below, which offloaded work uses.
  Descriptor events_;
  Indexes indexes_;
  bool is_following_ = false;
};

}  // namespace ashlar::posix
