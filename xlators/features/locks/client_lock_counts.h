// Counts locks by client, so that a removal can skip its checks when no other client holds any.
#pragma once

#include <unordered_map>

#include "xlators/features/locks/ticket.h"

namespace ashlar::locks {

/// The number of locks that each client holds on this brick. Internal callers are not counted.
class ClientLockCounts {
 public:
  void add(const Holder& holder) {
    if (counts(holder)) ++locks_[holder.client.get()];
  }
  void remove(const Holder& holder) {
    if (!counts(holder)) return;
    const auto found = locks_.find(holder.client.get());
    if (--found->second == 0) locks_.erase(found);
  }
  /// True when a client other than this one has a lock.
  bool has_other_than(const ClientPtr& client) const {
    return locks_.size() > (locks_.contains(client.get()) ? 1u : 0u);
  }

 private:
  static bool counts(const Holder& holder) { return !holder.is_internal(); }
  std::unordered_map<const Client*, std::size_t> locks_;
};

}  // namespace ashlar::locks
