#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "core/gfid.h"
#include "core/record_file.h"
#include "core/result.h"
#include "core/sync.h"

namespace ashlar {

/// The gfids of marked objects that have no entry in the index, as whoever marked them has them locked and will soon
/// take the mark away. They are in one preallocated file: to note one costs a single write, and the
/// process may be killed at any time.
class HeldMarks {
 public:
  static constexpr std::size_t places_max = 4096;

  /// Opens the file, which is made if there is none. Blocks. errors  whatever the system gives
  Result<Void> open(const std::string& path);
  /// What the last process left; it stays until clear().
  std::vector<Gfid> left() const { return left_; }
  /// Suspends.
  void clear();

  /// The place where it is noted; empty when there is none left, or the file cannot be written.
  /// Suspends.
  std::optional<std::uint32_t> add(const Gfid& gfid);
  /// Suspends.
  void remove(std::uint32_t place);

 private:
  Errno store(std::size_t place, std::span<const Gfid> gfids);

  RecordFile file_;
  Mutex writing_;  ///< On a frozen file system, only one thread blocks in a write.
  std::vector<Gfid> left_;
  std::vector<std::uint32_t> free_;
};

}  // namespace ashlar
