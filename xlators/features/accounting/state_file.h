// The file .glusterfs/quota, in which a brick keeps its quota state across restarts.
#pragma once

#include <cstdint>
#include <string>

#include "core/result.h"
#include "protocol/quota.h"
#include "xlators/features/accounting/ledger.h"

namespace ashlar::quota {

struct SavedState {
  std::uint32_t quota_version = 0;
  /// The brick stopped cleanly, and the ledger is complete. Otherwise it has only the accounts with
  /// limits, as they were a few seconds before the brick ended.
  bool is_exact = false;
  LimitTable limits;
  UsageTable elsewhere;
  Ledger ledger;
};

/// All of these block.
class StateFile {
 public:
  explicit StateFile(const std::string& brick) : directory_(brick + "/.glusterfs") {}

  /// errors  noent · inval: the file is damaged · those of the file system
  Result<SavedState> read() const;
  /// Replaces the file atomically and durably. An exact state is written only after the changes
  /// that it counts are durable.
  Result<Void> write(const SavedState& state) const;
  /// Removes the file durably. It need not exist.
  Result<Void> remove() const;
  std::string path() const { return directory_ + "/quota"; }

 private:
  const std::string directory_;
};

}  // namespace ashlar::quota
