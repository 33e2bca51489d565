#pragma once

#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "core/sync.h"
#include "core/xlator.h"
#include "xlators/cluster/distribute/state.h"

namespace ashlar::distribute {

class Distribute;

/// Names that operations of this graph have for themselves. A subvolume of replicas can lose the lock of a name with its
/// connections, one after the other, while it stays up; within a client one operation waits for the other all the same.
class LocalNames {
 public:
  using Name = std::tuple<Child, Gfid, std::string>;
  /// Suspends until nobody here has it. Not interruptible.
  void take(const Name& name) {
    Shield shield;
    freed_.wait_until([&] { return !taken_.contains(name); });
    taken_.insert(name);
  }
  void free(const Name& name) {
    taken_.erase(name);
    freed_.notify_all();
  }

 private:
  std::set<Name> taken_;
  Condition freed_;
};

/// Locks on subvolumes that one operation holds, given back when it goes away: the requests leave
/// then, and nobody waits for their answers. Each set is an owner of its own.
/// source  `spec/cluster.md` §2.10
class LockSet {
 public:
  LockSet(Distribute& owner, const Call& call);
  ~LockSet() { release(); }
  LockSet(LockSet&&) noexcept = default;
  LockSet& operator=(LockSet&& other) noexcept {
    release();
    owner_ = other.owner_;
    call_ = std::move(other.call_);
    held_ = std::move(other.held_);
    return *this;
  }
  LockSet(const LockSet&) = delete;
  LockSet& operator=(const LockSet&) = delete;

  /// Waits for the lock. Whoever takes several takes them in the order of (subvolume's name, gfid),
  /// lest two wait for each other. errors  those of the subvolume. Suspends; cost 1 round trip
  Result<Void> lock_inode(Child child, const InodePtr& inode, const char* domain,
                          std::uint32_t type);
  Result<Void> lock_entry(Child child, const InodePtr& parent, const std::string& name);
  /// Does not suspend.
  void release();
  bool is_empty() const { return held_.empty(); }
  /// A connection was lost since, and its locks with it: others may have had their turn. Does not suspend.
  bool is_lost() const;

 private:
  struct Held {
    Child child;
    InodePtr inode;
    std::string domain, name;
    std::uint32_t type;
    bool is_entry;
    std::uint64_t connection;  ///< Distribute::connections_ when it was asked for.
  };

  Distribute* owner_;
  Call call_;
  std::vector<Held> held_;
};

/// The namespace lock: nobody else who takes it changes what is under these names, nor where they
/// hash to, on any subvolume. Mkdir, rmdir, rename, heal, and every change that involves a linkto
/// file hold it; a change that one brick makes alone (create, unlink or link where the name hashes
/// to) does not, for there the brick itself decides.
struct NamespaceLock {
  LockSet locks;
  std::vector<Child> hashed;  ///< Of each name, as the layouts on disk have it.
};

}  // namespace ashlar::distribute
