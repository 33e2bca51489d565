// POSIX locks that only one brick of a set with a thin arbiter has granted.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "core/sync.h"
#include "protocol/cluster/held_locks.h"
#include "xlators/cluster/common/child_group.h"

namespace ashlar::replicate {

/// Repeats such locks on the other brick when it returns. That brick can later become a quorum by
/// itself, and would otherwise grant them to another client. While no brick with the locks is up,
/// and after the other brick has refused one, reads and writes through the fd fail with EBADFD.
class PartialLocks {
 public:
  PartialLocks(cluster::ChildGroup& group, Nursery& nursery) : group_(group), nursery_(nursery) {}

  /// Sends a request for a lock or an unlock through `send`, and records it. `alone` returns the
  /// child that is a quorum by itself, or none. Suspends.
  Result<Lk::Reply> pass(const Call& call, const Lk& op,
                         const std::function<Result<Lk::Reply>()>& send,
                         const std::function<cluster::ChildSet()>& alone);
  /// To be called before a flush, which releases the owner's locks on the file. Suspends.
  void release(const Call& call, const Fd& fd);

 private:
  struct File {
    Fd* fd = nullptr;  ///< It owns this object, through OpenFd::lock_holders.
    client::HeldLocks locks;
    cluster::ChildSet holders;  ///< The children that have all of `locks`.
    std::uint64_t changes = 0;
    Errno last_failure = Errno::ok;  ///< Of a repetition. Each cause is logged once.
    Mutex repeating;  ///< Keeps an unlock from being overtaken by the lock that it releases.
  };
  using FilePtr = std::shared_ptr<File>;

  std::vector<FilePtr> files_of(const Gfid& gfid);
  void repeat_while_needed();
  void repeat(File& file);

  cluster::ChildGroup& group_;
  Nursery& nursery_;
  std::multimap<Gfid, std::weak_ptr<File>> files_;
  bool is_repeating_ = false;
};

}  // namespace ashlar::replicate
