#pragma once

#include <array>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/model.h"

namespace ashlar::sim {

/// What a file may contain when any number of disks have failed: what a successful sync has
/// acknowledged, or something that was written later. Each block is filled with one number.
class SyncedContent {
 public:
  /// The number that a write has put in each block.
  using Writes = std::map<std::size_t, std::uint64_t>;

  /// A write is about to be sent. Whatever its result, any sector of it may reach the disk.
  void may_write(std::size_t block, std::uint64_t number) { possible_[block].insert(number); }
  /// A truncation is about to be sent, or it and a sync have succeeded.
  void may_truncate(std::size_t blocks);
  void synced_truncation(std::size_t blocks);
  /// These writes succeeded, and so did a sync on their descriptor.
  void synced(const Writes& writes);
  /// Returns what is wrong with the bytes that a read of the whole file has returned.
  std::optional<std::string> objection(std::string_view data, std::size_t block_bytes) const;

 private:
  std::array<std::set<std::uint64_t>, Object::blocks_max> possible_{{{0}, {0}, {0}, {0}}};
  std::size_t blocks_min_ = 0;
};

/// A file or a symbolic link, and what the volume has promised about it.
struct SyncedFile {
  Gfid gfid;
  bool is_symlink = false;
  /// At least one of these paths leads to the file. A rename adds a path, and a successful fsync of
  /// the directory after the rename removes the others.
  std::vector<std::string> paths;
  std::optional<std::string> hard_link;  ///< A second name, which is never renamed.
  SyncedContent content;
  /// The file that was at `paths.back()` before a rename whose outcome is not yet durable. That
  /// path must lead to one of the two.
  std::optional<Gfid> replaces;
};

}  // namespace ashlar::sim
