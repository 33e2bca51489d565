// What a brick remembers about POSIX locks across a restart, so that it can still refuse to give a
// lock back after another owner has had it (docs/internals/locks.md).
#pragma once

#include <map>
#include <string>
#include <vector>

#include "xlators/features/locks/posix_locks.h"

namespace ashlar::locks {

/// A receipt consists of the epoch of a brick process and the number of a connection to it.
/// Nothing here suspends.
class LockReceipts {
 public:
  using Receipt = std::int64_t;
  static constexpr std::size_t revoked_max = 64, lost_max = 1 << 16;

  /// saved    what save() returned in the previous process; any other text counts as no state
  /// seconds  the wall clock, which keeps epochs rising if that state is gone
  void load(std::string_view saved, std::uint32_t seconds);
  /// Returns the state for the next process.
  std::string save();
  bool is_saved() const { return is_saved_; }

  /// Returns the receipt for a new connection.
  Receipt issue();
  /// The connection with that receipt has ended while it had `lock`.
  void record_lost(const Gfid& file, const LockSummary& lock, Receipt receipt, Nanos now);
  /// Whether a lock on the file was lost after `time`, and has been neither reclaimed nor taken.
  bool has_lost_since(const Gfid& file, Nanos time) const;
  /// Revokes the receipts of the lost locks that conflict with `lock`.
  void record_granted(const Gfid& file, const LockSummary& lock, bool is_reclaim);
  /// False if an earlier process may have granted one of the receipt's locks to another owner.
  bool is_valid(Receipt receipt) const;

 private:
  struct State {
    std::uint32_t epoch = 0;
    /// The last epoch that has granted a new lock. It knew nothing of the locks of earlier epochs
    /// that were not reclaimed.
    std::uint32_t granting_epoch = 0;
    std::vector<Receipt> revoked;  ///< In the granting epoch, oldest first.
  };
  struct Lost {
    LockSummary lock;
    Receipt receipt;
    Nanos lost_at;
  };

  void revoke(Receipt receipt);

  State inherited_, current_;
  bool is_saved_ = false;
  std::uint32_t connections_ = 0;
  std::multimap<Gfid, Lost> lost_;
};

}  // namespace ashlar::locks
