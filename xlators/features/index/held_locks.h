// The record of the objects on which clients hold replicate's metadata lock.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "core/call.h"
#include "xlators/features/index/deferred_entries.h"

namespace ashlar {

/// Replicate changes metadata without a pre-op while all bricks are up, and features/locks flags
/// the object if the client disconnects in the middle. A brick that is killed cannot do that, so it
/// records the locked objects in a file and flags them at its next start.
class HeldLocks {
 public:
  /// Opens or creates the file, and returns the objects that the previous process left. Blocks.
  /// errors  those of the file system
  Result<std::vector<Gfid>> open(const std::string& path);
  /// Erases what the previous process left, and begins to record. Suspends.
  void start();

  /// Records a granted lock. Returns false if the file cannot be written.
  /// cost  1 syscall for the object's first lock. Suspends.
  bool add(const Gfid& gfid, const LkOwner& owner);
  /// cost  1 syscall for the object's last lock. Suspends.
  void remove(const Gfid& gfid, const LkOwner& owner);
  /// Forgets all locks of the object. cost  as remove(). Suspends.
  void remove_all(const Gfid& gfid);

 private:
  struct Object {
    std::uint32_t slot = 0;
    std::uint64_t last_lock = 0;  ///< Orders the objects by their latest lock.
    std::vector<LkOwner> owners;
  };
  using Objects = std::map<Gfid, Object>;
  void erase(Objects::iterator object);

  DeferredEntries slots_;
  Objects objects_;
  Mutex mutex_;
  std::uint64_t locks_ = 0;
  bool is_started_ = false;
};

}  // namespace ashlar
