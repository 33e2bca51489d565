// Counts locks by client, so that a removal can skip its checks when no other client holds any.
#pragma once

#include <string_view>
#include <unordered_map>

#include "protocol/lock_keys.h"
#include "xlators/features/locks/ticket.h"

namespace ashlar::locks {

/// The number of locks that each client holds on this brick. Internal callers are not counted.
class ClientLockCounts {
 public:
  void add(const Holder& holder, std::string_view domain) {
    if (!counts(holder)) return;
    ++locks_[holder.client.get()];
    if (domain == file_lock::domain) ++file_locks_;
  }
  void remove(const Holder& holder, std::string_view domain) {
    if (!counts(holder)) return;
    if (domain == file_lock::domain) --file_locks_;
    const auto found = locks_.find(holder.client.get());
    if (--found->second == 0) locks_.erase(found);
  }
  /// True when a client other than this one has a lock.
  bool has_other_than(const ClientPtr& client) const {
    return locks_.size() > (locks_.contains(client.get()) ? 1u : 0u);
  }
  /// True when any client has distribute's file lock on a file.
  bool has_file_lock() const { return file_locks_ > 0; }

 private:
  static bool counts(const Holder& holder) { return !holder.is_internal(); }
  std::unordered_map<const Client*, std::size_t> locks_;
  std::size_t file_locks_ = 0;
};

}  // namespace ashlar::locks
