// The locks that one operation holds on subvolumes.
#pragma once

#include <string>
#include <vector>

#include "core/sync.h"
#include "core/xlator.h"
#include "xlators/cluster/distribute/component.h"

namespace ashlar::distribute {

/// The destructor releases the locks: it sends the unlocks without waiting for the replies. Each
/// set is a separate lock owner.
class LockSet {
 public:
  LockSet(Context& context, const Call& call);
  ~LockSet() { release(); }
  LockSet(LockSet&&) noexcept = default;
  LockSet& operator=(LockSet&& other) noexcept {
    release();
    context_ = other.context_;
    call_ = std::move(other.call_);
    guard_ = std::move(other.guard_);
    held_ = std::move(other.held_);
    return *this;
  }
  LockSet(const LockSet&) = delete;
  LockSet& operator=(const LockSet&) = delete;

  enum class Wait : std::uint8_t { yes, no };
  /// To avoid deadlock, wait for several locks in the order of (subvolume name, gfid). Requests
  /// that do not wait need no order, and may run in parallel.
  /// errors  again: the lock is held, and `wait` is no · those of the subvolume
  /// Suspends; cost 1 round trip
  Result<Void> lock_inode(Child child, const InodePtr& inode, const char* domain,
                          std::uint32_t type, Wait wait = Wait::yes);
  Result<Void> lock_entry(Child child, const InodePtr& parent, const std::string& name,
                          Wait wait = Wait::yes);
  /// Returns `call` as a guarded call: until the set is released, Component::at refuses its changes
  /// if a lock of the set is lost. If the set was created for a guarded call, the locks of that
  /// call count too. Take all locks of the set first. Does not suspend
  Call guard(Call call);
  /// Does not suspend.
  void release();
  bool is_empty() const { return held_.empty(); }
  /// Whether a connection was lost, and a lock with it. Another client may have held it since.
  bool is_lost() const;

 private:
  struct Held {
    Child child;
    InodePtr inode;
    std::string domain, name;
    std::uint32_t type;
    bool is_entry;
    std::uint64_t connection;  ///< Context::connections when it was asked for.
  };

  Context* context_;
  Call call_;
  LockGuard guard_;  ///< Without the locks in `held_`.
  std::vector<Held> held_;
};

}  // namespace ashlar::distribute
