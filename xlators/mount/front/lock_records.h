// A client's record of the POSIX locks that it has been granted.
#pragma once

#include <cstdint>
#include <vector>

#include "core/fops.h"

namespace ashlar::front {

/// A lock on bytes [start, end], both inclusive, held by an owner through an open file.
struct LockRecord {
  LkOwner owner;
  std::uint64_t handle = 0;          ///< Identifies the open file to the mount or to libgfapi.
  std::uint32_t type = Flock::read;  ///< Flock::read or Flock::write.
  std::int64_t start = 0;
  std::int64_t end = 0;
  std::uint32_t pid = 0;
  bool is_mandatory = false;
  bool is_kept = false;  ///< It is to be reclaimed with lock_keys::keep.
  friend bool operator==(const LockRecord&, const LockRecord&) = default;

  /// Returns the record for `lock`, granted through the open file `handle`.
  static LockRecord of(const Flock& lock, std::uint64_t handle, bool is_mandatory = false);
};

/// The locks that this client holds on one inode, kept so that a graph switch can acquire them
/// again. The ranges of one owner never overlap: as in POSIX, the last request replaces earlier
/// ones.
class LockRecords {
 public:
  /// Each request costs time in proportion to the file's locks, in the client and on the bricks.
  static constexpr std::size_t records_max = 10'000;

  /// Precedes a request that sets or releases a lock. A release adds a lock if it splits one.
  /// errors  nolck: the request would add a lock beyond `limit`
  Result<Void> check_room_for(const LockRecord& lock, std::size_t limit = records_max) const;
  /// Records a granted lock. Flock::unlock removes the range.
  void set(const LockRecord& lock);
  void drop_owner(const LkOwner& owner);
  void drop_handle(std::uint64_t handle);
  /// The locks that were granted through one open file.
  std::vector<LockRecord> of_handle(std::uint64_t handle) const;
  bool has_owner(const LkOwner& owner) const;
  bool empty() const { return records_.empty(); }
  const std::vector<LockRecord>& records() const { return records_; }

 private:
  std::vector<LockRecord> records_;
};

}  // namespace ashlar::front
