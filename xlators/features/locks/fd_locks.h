// Ties POSIX locks to the fd through which they were taken.
#pragma once

#include "xlators/features/locks/locks.h"

namespace ashlar::locks {

/// Attached to an fd that has taken POSIX locks. Its destructor releases them.
struct Locks::FdLocks final : Slot {
  FdLocks(Locks& owner_, Inode& inode_, std::uint64_t number_)
      : owner(owner_), inode(inode_), number(number_) {}
  ~FdLocks() override;
  Locks& owner;
  Inode& inode;  ///< Of the fd, which keeps it.
  const std::uint64_t number;
};

}  // namespace ashlar::locks
