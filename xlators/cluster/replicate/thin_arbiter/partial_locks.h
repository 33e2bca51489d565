// The POSIX locks of a set with a thin arbiter, while only one brick is known to have them.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "core/sync.h"
#include "protocol/cluster/held_locks.h"
#include "xlators/cluster/replicate/group.h"

namespace ashlar::replicate {

/// Either brick can become a quorum by itself, and would then grant the locks that it lacks to
/// another client. So a holder that loses a brick has it recorded as stale, and repeats the locks
/// there when it returns. Reads and writes through an fd fail with EBADFD while another client may
/// have had its locks.
class PartialLocks {
 public:
  PartialLocks(Group& group, Nursery& nursery) : group_(group), nursery_(nursery) {}

  /// Sends a request for a lock or an unlock through `send`, and records it. `alone` returns the
  /// child that is a quorum by itself, or none. Suspends.
  Result<Lk::Reply> pass(const Call& call, const Lk& op,
                         const std::function<Result<Lk::Reply>()>& send,
                         const std::function<cluster::ChildSet()>& alone);
  /// To be called before a request through the fd. Suspends only after a connection has changed.
  void confirm(const Fd& fd);
  /// To be called before a flush, which releases the owner's locks on the file. Suspends.
  void release(const Call& call, const Fd& fd);

 private:
  struct File {
    Fd* fd = nullptr;  ///< It owns this object, through OpenFd::lock_holders.
    client::HeldLocks locks;
    cluster::ChildSet holders;     ///< The children that have all of `locks`.
    cluster::Sessions sessions{};  ///< The connections on which both children had them.
    /// If one child has the locks: the term of its vote. They are in doubt in any later term.
    std::uint64_t term = 0;
    /// A child was lost and could not be recorded as stale. Both must confirm the locks.
    bool is_in_doubt = false;
    std::uint64_t changes = 0;
    Errno last_failure = Errno::ok;  ///< Of a repetition. Each cause is logged once.
    Mutex repeating;  ///< Keeps an unlock from being overtaken by the lock that it releases.
  };
  using FilePtr = std::shared_ptr<File>;

  /// Keeps a File and its fd alive while the caller is suspended.
  struct Held {
    FdPtr fd;
    FilePtr file;
  };

  std::vector<Held> files_of(const Gfid& gfid);
  void repeat_while_needed();
  void repeat(File& file);
  void confirm(File& file);

  Group& group_;
  Nursery& nursery_;
  std::multimap<Gfid, std::weak_ptr<File>> files_;
  bool is_repeating_ = false;
};

}  // namespace ashlar::replicate
