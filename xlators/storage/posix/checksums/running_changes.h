// The record of the changes of file data that are in progress. See docs/internals/checksums.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <mutex>
#include <semaphore>
#include <vector>

#include "core/storage/record_file.h"
#include "xlators/storage/posix/backend/backend.h"
#include "xlators/storage/posix/checksums/record.h"

namespace ashlar::posix {

/// What a change will make of a file's checksums.
struct IntendedChange {
  /// The values are stored. The checksums of an `other` change are too many, or not known yet.
  /// For a `rename`, `sums` has the `length` bytes of the file's xattr.
  enum class Kind : std::uint8_t { none = 0, write = 1, truncation = 2, rename = 3, other = 4 };
  struct Header {
    Gfid gfid;
    std::uint64_t ino = 0;
    std::uint64_t first = 0;   ///< The block of the first checksum.
    std::uint64_t length = 0;  ///< The file gets this length, or after a write at least this one.
    HeadSums head{};           ///< The checksums of the first blocks before the change.
  };
  static constexpr std::size_t sums_max = 480;

  Kind kind = Kind::other;
  Header header;
  block_checksums::Sums sums = {};
};

/// The checksums of a file agree with its data, except for the changes that are listed here. The
/// record is not synced, so that holds after a kill, but not after a power loss.
/// Any thread; everything blocks.
class RunningChanges {
 public:
  static constexpr std::size_t slots_max = 64;

  /// Opens the record unless it is open. Returns the changes that the previous process has left in
  /// it. Only the last of them may have ended.
  Result<std::vector<IntendedChange>> open(const Brick& brick);
  /// Replaces a record that cannot be read by an empty one, and opens that.
  Errno replace(const Brick& brick);
  /// Erases the changes that open() has found. Call this before the first Entry exists.
  Errno erase_leftovers();

  /// Lists a change, at least for as long as it exists.
  /// cost  1 syscall; 2 unless it is a write and no other change is in progress
  class Entry {
   public:
    Entry(RunningChanges& changes, const IntendedChange& change);
    ~Entry();
    Entry(const Entry&) = delete;
    Entry& operator=(const Entry&) = delete;
    /// After an error, the caller must put the file's checksums in doubt before it changes data.
    Errno outcome() const { return outcome_; }

   private:
    RunningChanges& changes_;
    std::size_t slot_ = 0;
    bool may_stay_ = false;
    Errno outcome_ = Errno::ok;
  };

 private:
  Errno erase(std::size_t slot) const;

  RecordFile file_;
  std::vector<std::size_t> leftovers_;
  std::counting_semaphore<slots_max> free_slots_{slots_max};
  std::mutex mutex_;
  std::uint64_t taken_ = 0;  ///< Has one bit for each slot.
};

}  // namespace ashlar::posix
