// Deferred index entries for files that are created with a dirty xattr.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "core/gfid.h"
#include "core/result.h"
#include "core/storage/record_file.h"
#include "core/sync.h"

namespace ashlar {

/// The gfids of dirty files that have no index entry, because the client that created them holds
/// their lock and will soon clear the dirty xattr. They are kept in one preallocated file: adding
/// one costs a single write, and the process may be killed at any time.
class DeferredEntries {
 public:
  static constexpr std::size_t slots_max = 4096;

  /// Opens or creates the file. Blocks. errors  those of the file system
  Result<Void> open(const std::string& path);
  /// The gfids that the previous process left. They stay until clear().
  std::vector<Gfid> left() const { return left_; }
  /// Suspends.
  void clear();

  /// Returns the slot that holds the gfid, or nothing if no slot is free or the write fails.
  /// Suspends.
  std::optional<std::uint32_t> add(const Gfid& gfid);
  /// Suspends.
  void remove(std::uint32_t slot);

 private:
  Errno store(std::size_t slot, std::span<const Gfid> gfids);

  RecordFile file_;
  Mutex writing_;  ///< On a frozen file system, only one thread blocks in a write.
  std::vector<Gfid> left_;
  std::vector<std::uint32_t> free_;
};

}  // namespace ashlar
