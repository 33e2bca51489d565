// A log of entries that survives a crash of the process, but not a power loss.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "core/record_file.h"
#include "core/sync.h"

namespace ashlar::name_votes {

/// Appends to one of two preallocated files, so that it works on a full disk. When that file is
/// full, it writes the entries that are still needed to the other one. Nothing is synced.
class RecordLog {
 public:
  using Entries = std::vector<std::string>;

  /// `snapshot` returns the entries that replace all earlier ones. It must not suspend.
  explicit RecordLog(std::function<Entries()> snapshot) : snapshot_(std::move(snapshot)) {}

  /// Returns the entries. If the files were written under another `cache_epoch`, they may be
  /// incomplete, and the log starts empty with the ID `new_id`. Suspends.
  Result<Entries> open(const std::string& path_prefix, const std::string& cache_epoch,
                       std::uint64_t new_id);
  std::uint64_t id() const { return header_.id; }
  void add(std::string entry) { unwritten_.push_back(std::move(entry)); }
  /// Writes all entries that were added. cost  1 syscall, or none. Suspends.
  Result<Void> flush();
  /// Removes the files that open() has named. Suspends.
  Result<Void> remove() const;

 private:
  struct Header {
    std::uint64_t id = 0;
    std::uint64_t generation = 0;  ///< Selects the file, and is a part of each entry's checksum.
    std::uint64_t epoch_digest = 0;
  };

  std::string frame(const Entries& entries, std::uint64_t generation) const;
  Entries parse(std::string_view bytes) const;
  Errno write(std::uint64_t generation, std::size_t offset, std::string_view bytes) const;
  Errno rewrite();

  const std::function<Entries()> snapshot_;
  std::array<RecordFile, 2> files_;
  std::vector<std::string> paths_;
  Header header_;
  Entries unwritten_;
  std::size_t end_ = 0, limit_ = 0;
  bool needs_rewrite_ = true;
  Mutex writing_;
};

}  // namespace ashlar::name_votes
