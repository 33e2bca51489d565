// The file .glusterfs/quota, in which a brick keeps its quota state across restarts.
#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include "core/result.h"
#include "protocol/quota.h"
#include "protocol/quota_keys.h"
#include "xlators/features/accounting/ledger.h"

namespace ashlar::quota {

struct SavedState {
  std::uint32_t quota_version = 0;
  /// The brick stopped cleanly, and the ledger is complete. Otherwise it has only the accounts with
  /// limits, as they were a few seconds before the brick ended.
  bool is_exact = false;
  /// Of an unfinished count: the ledger has the objects whose gfids begin with a lower byte.
  std::uint32_t counted_groups = 0;
  LimitTable limits;
  UsageTable elsewhere;
  Ledger ledger;
};

/// All of these block.
class StateFile {
 public:
  explicit StateFile(const std::string& brick) : StateFile(brick + "/.glusterfs", "quota") {}
  /// The file of an unfinished count. Every other program that serves the brick removes it.
  static StateFile of_count(const std::string& brick) {
    return {brick + "/.glusterfs/unlink", saved_count_name};
  }

  /// errors  noent · inval: the file is damaged · those of the file system
  Result<SavedState> read() const;
  /// Replaces the file atomically and durably. An exact state is written only after the changes
  /// that it counts are durable.
  Result<Void> write(const SavedState& state) const;
  /// Removes the file durably. It need not exist.
  Result<Void> remove() const;
  std::string path() const { return directory_ + '/' + name_; }

 private:
  StateFile(std::string directory, const char* name)
      : directory_(std::move(directory)), name_(name) {}

  const std::string directory_;
  const char* const name_;
};

}  // namespace ashlar::quota
