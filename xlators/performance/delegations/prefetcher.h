// Fetches the directories and files that a program which walks a tree will need next.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <unordered_set>
#include <vector>

#include "cache.h"
#include "directories.h"
#include "fetcher.h"
#include "name_series.h"

namespace ashlar::delegation {

/// Assumes a depth-first walk, either in the order of the listings or by name. It starts when a
/// program lists a subdirectory of a directory that was listed shortly before, and it fetches
/// contents too once the program has read several files, or a symbolic link. A program that lists
/// nothing may read at random, so it gets contents only in proportion to what it uses. If it reads
/// numbered files in order, it gets just the following ones.
class Prefetcher {
 public:
  Prefetcher(Lane& lane, Nursery& nursery, Cache& cache, Directories& directories, Fetcher& fetcher)
      : lane_(lane),
        nursery_(nursery),
        cache_(cache),
        directories_(directories),
        fetcher_(fetcher) {}

  /// A program begins to list the directory.
  void listed(Directory& directory);
  /// A program looks up a regular file, which it may read next.
  void file_found(const Gfid& file, const std::string& name) { last_found_ = {file, name}; }
  /// A program reads a file of the directory that was not in the cache, or was prefetched.
  void file_read(const Gfid& directory, const Gfid& file, bool was_prefetched);
  /// A program reads a symbolic link of the directory.
  void link_read(const Gfid& directory);

 private:
  struct Window {
    std::vector<Gfid> directories;
    std::size_t entries = 0;
  };
  struct NamedFile {
    Gfid gfid;
    std::string name;
  };

  const std::vector<Gfid>& subdirectories(const Directory& directory) const {
    return is_sorted_ ? directory.sorted_subdirectories : directory.subdirectories;
  }
  Directory* visited_parent(const Directory& directory);
  std::size_t position_in(const Directory& parent, const Gfid& gfid) const;
  void choose_order(const Directory& parent);
  void visit(Directory& directory);
  bool extend(Window& window, const Directory& directory, std::size_t first);
  void schedule();
  void run();
  void fetch_directory(const Gfid& gfid);
  bool is_in_series() const;
  bool has_room_for_file() const;
  bool fetch_file(const Gfid& gfid, const std::string& name);
  void fetch_files(Directory& directory, bool is_walked);
  void fetch_series(const Directory& directory);
  void fetch_links(Directory& directory);

  Lane& lane_;
  Nursery& nursery_;
  Cache& cache_;
  Directories& directories_;
  Fetcher& fetcher_;
  Gfid current_;
  bool is_sorted_ = false, is_scheduled_ = false;
  Nanos descended_at_ = Nanos::min(), read_at_ = Nanos::min(), link_read_at_ = Nanos::min();
  std::uint64_t reading_period_ = 0, files_read_ = 0;
  Nanos listed_at_ = Nanos::min();
  Gfid read_in_;                   ///< The directory of the last read.
  std::uint64_t reads_there_ = 0;  ///< The reads in a row in that directory.
  /// The files that may be fetched outside a walk. Empty until the reads have shown some locality.
  std::optional<std::uint64_t> credit_;
  NamedFile last_found_;
  NameSeries series_;             ///< The names of the files that are read in `read_in_`.
  std::size_t series_ahead_ = 0;  ///< How many of the following names have been considered.
  std::size_t typical_entries_ = 0;
  /// The directories that are being fetched, or could not be fetched during this walk.
  std::unordered_set<Gfid, GfidHash> tried_;
  std::size_t directories_running_ = 0, files_running_ = 0;
  std::uint64_t bytes_running_ = 0;
};

}  // namespace ashlar::delegation
