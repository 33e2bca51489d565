// Reads directories for listings, and keeps the sorted names of large ones for the next page.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <unordered_map>

#include "xlators/protocol/s3/listing/sorted_names.h"
#include "xlators/protocol/s3/store/files.h"

namespace ashlar::s3 {

/// The subdirectories and regular files whose names can be part of a key, and the temporary files
/// of PUTs. A name may have been removed since.
struct DirectoryEntries {
  std::shared_ptr<const SortedNames> names;
  /// For a small directory: the attributes, metadata and ACLs of most files, without inodes.
  std::unordered_map<std::string, Node> files;
};

class DirectoryReader {
 public:
  struct Limits {
    /// A directory with more entries is read without attributes.
    std::size_t small_entries_max = 2'000;
    /// The names of a directory with more entries are kept.
    std::size_t uncached_entries_max = 10'000;
    /// Two large directories are read at a time, so all names together take 256 MiB.
    std::size_t directory_bytes_max = 64 << 20, cache_bytes_max = 128 << 20;
    /// The size of a request for sorted names. With 0, the bricks are not asked for them.
    std::uint32_t window_bytes = 128 << 10;
  };

  DirectoryReader(Lane& lane, const Limits& limits) : lane_(lane), limits_(limits) {}

  /// Checks the caller's permission, and returns the entries from the name `from` on. They include
  /// all that have existed since the time `listing_began`. Suspends.
  Result<DirectoryEntries> read(const Files& files, const Node& directory, const std::string& from,
                                FileTime listing_began);
  /// Drops the names that no listing has used for some minutes.
  void drop_idle();
  std::size_t cached_bytes() const;

 private:
  struct Cached {
    std::shared_ptr<const SortedNames> names;
    FileTime read_at, mtime, ctime;
    Nanos used_at;
  };

  Result<std::optional<DirectoryEntries>> read_small(const Files& files, const Node& directory);
  Result<std::optional<DirectoryEntries>> read_window(const Files& files, const FdPtr& fd,
                                                      const Node& directory,
                                                      const std::string& from) const;
  Result<DirectoryEntries> read_large(const Files& files, const Node& directory,
                                      const std::string& from);
  std::shared_ptr<const SortedNames> find_cached(const Node& directory, std::string_view from,
                                                 FileTime listing_began);
  void keep(const Gfid& directory, Cached names);

  Lane& lane_;
  const Limits limits_;
  std::map<Gfid, Cached> cache_;
  /// A directory that is not small.
  struct Large {
    Nanos since;
    bool has_windows = true;  ///< False once the bricks have declined a request for sorted names.
  };
  std::map<Gfid, Large> large_;
  std::set<Gfid> being_read_;
  Condition read_ended_;
  Semaphore large_reads_{2};
};

}  // namespace ashlar::s3
