// The record of the changes of names that are in progress. See docs/internals/on-disk-format.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <mutex>
#include <string_view>

#include "core/storage/record_file.h"
#include "xlators/storage/posix/backend/backend.h"

namespace ashlar::posix {

/// Handles and back references agree with every name that no NameChange lists. When the brick
/// starts, it makes them agree with the names that were listed when its previous process ended.
/// The record is not synced, so after a power loss only the renames of directories are completed,
/// from their new handles in the unlink directory. Any thread; everything blocks.
class NameChanges {
 public:
  static constexpr std::size_t slots_max = 64;

  NameChanges(const Brick& brick, const Log& log) : brick_(brick), log_(log) {}
  /// Opens the record and completes the interrupted changes. A full brick must still start, so
  /// failures are only logged.
  void recover(const BrickConfig& config);
  /// Erases the names of the last change, unless that is still in progress.
  void erase_finished();

 private:
  friend class NameChange;
  void erase(std::size_t slot) const;

  const Brick& brick_;
  const Log& log_;
  RecordFile file_;
  std::mutex mutex_;
  std::uint64_t taken_ = 0;  ///< Has one bit for each slot.
};

/// Lists names in the record, at least for as long as it exists. If the record cannot be written,
/// the change proceeds without it, because a full brick must still delete files.
/// cost  1 syscall, and 2 if other changes are in progress
class NameChange {
 public:
  /// A name that the object `gfid` gains or loses.
  struct Name {
    Gfid gfid, parent;
    std::string_view name;
    bool is_new = false;  ///< The name is free, so an object without a gfid is this change's own.
  };

  /// Takes up to three names, and skips those with a null gfid.
  NameChange(const Brick& brick, std::initializer_list<Name> names);
  /// Lists the name of an object that a request with `xdata` is about to create in `dirfd`.
  /// cost  1 syscall more, unless the request says that the name was free
  static NameChange of_creation(const Brick& brick, int dirfd, Name name, const Dict& xdata);
  ~NameChange();
  NameChange(const NameChange&) = delete;
  NameChange& operator=(const NameChange&) = delete;

 private:
  NameChanges& changes_;
  std::size_t slot_ = NameChanges::slots_max;
};

}  // namespace ashlar::posix
