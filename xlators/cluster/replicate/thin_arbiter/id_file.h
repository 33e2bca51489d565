// The file in which a thin arbiter records the stale brick of one replica set.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>

#include "core/xlator.h"
#include "xlators/cluster/replicate/changelog.h"

namespace ashlar::replicate {

/// Sends the requests that concern the id file. Its name, xattrs and lock domains are GlusterFS's.
/// Functions that return a Result suspend, cost 1 round trip, and fail as the thin arbiter does.
class IdFile {
 public:
  /// Clients lock one byte of it while they rely on the counters. A self-heal daemon that is about
  /// to clear them locks all of it, and the thin arbiter then notifies those clients.
  static constexpr const char* notify_domain = "afr.ta.dom-notify";
  /// It is locked as a whole for each change of the counters.
  static constexpr const char* modify_domain = "afr.ta.dom-modify";

  /// A write lock on the file. A `byte` of 0 stands for all of it.
  struct Lock {
    const char* domain = modify_domain;
    std::int64_t byte = 0;
  };

  IdFile(Xlator& link, std::string name, const CounterNames& names)
      : link_(link), name_(std::move(name)), names_(names) {}

  /// Looks the file up unless it is known.
  /// errors  noent: the thin arbiter is new to this set
  Result<Void> find();
  /// Creates the file unless it exists, and finds it. A new file says that no brick is stale.
  Result<Void> create();
  bool is_known() const { return static_cast<bool>(inode_); }
  /// Whether the last lookup has failed with noent.
  bool is_missing() const { return is_missing_; }
  /// To be called when the connection has changed, because another thin arbiter may answer now.
  void forget() { inode_ = {}; }

  /// errors  again: the lock is held, and `command` does not wait
  Result<Void> lock(const Lock& lock, LockCmd command);
  /// A lock that cannot be released has ended with its connection. Suspends.
  void unlock(const Lock& lock);
  /// Returns the counters in Witness::pending.
  Result<Witness> read() { return add(0, {}); }
  /// Adds to the counter of one child, and returns both counters. The caller holds the modify lock.
  /// errors  inval: the other child is stale
  Result<Witness> add(std::size_t child, const Counter& amount);

 private:
  Call call() const;
  Result<Void> send_lock(const Lock& lock, LockCmd command, Flock::Type type);

  Xlator& link_;
  const std::string name_;
  const CounterNames& names_;
  const LkOwner owner_ = LkOwner::from_number(link_.lane().random() | 1);
  InodePtr inode_;
  bool is_missing_ = false;
};

}  // namespace ashlar::replicate
