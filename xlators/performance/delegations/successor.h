// The next graph, through which the log is replayed if this graph cannot deliver it.
#pragma once

#include <fcntl.h>

#include <cstddef>
#include <functional>
#include <type_traits>
#include <unordered_set>
#include <utility>

#include "core/xlator.h"
#include "protocol/caller_flags.h"
#include "record.h"

namespace ashlar::delegation {

/// The records stay in this graph's log, so their order, their errors and the fops that wait for
/// them are not affected.
class Successor {
 public:
  /// hand_over  ends the caching, and has the bricks admit the next graph under this graph's
  ///            delegations. It may suspend.
  explicit Successor(std::function<void(Graph& next)> hand_over)
      : hand_over_(std::move(hand_over)) {}

  /// As ChangeForwarder::set_successor().
  /// leases  those of `next`
  void set(Xlator* next, Leases* leases);
  /// From now on the next graph replays all records. Returns false if there is none. Suspends.
  bool take_over();
  bool has_taken_over() const { return has_taken_over_; }
  /// Requires has_taken_over(). Suspends.
  Result<Void> replay(Record record);

  /// Whether the next graph has created the file, possibly on a brick that this graph lacks.
  bool has_created(const Gfid& file) const { return next_ != nullptr && created_.contains(file); }
  /// Sends a fop on such a file, which is opened for that purpose. Suspends.
  template <class F>
  Result<typename F::Reply> send(Call call, F op) {
    call.time_flags &= ~tracked_flag;
    return with_next([&](Xlator& next) -> Result<typename F::Reply> {
      const Loc file = Loc::of(next.inodes().intern(target_inode(op)->gfid(), S_IFREG));
      if constexpr (FdFop<F>) {
        Call own = caller_flags::for_housekeeping({.pid = call.pid});
        Open open{.loc = file, .flags = op.fd->flags() & ~(O_CREAT | O_EXCL | O_TRUNC)};
        TRY(const Open::Reply opened, next.next(own, open));
        op.fd = opened.fd;
      } else {
        op.loc = file;
      }
      return next.next(call, op);
    });
  }

 private:
  /// Keeps the next graph from stopping while `work` uses it.
  template <class Work>
  std::invoke_result_t<Work, Xlator&> with_next(Work work) {
    ++users_;
    auto outcome = work(*next_);
    --users_;
    unused_.notify_all();
    return outcome;
  }

  const std::function<void(Graph& next)> hand_over_;
  Xlator* next_ = nullptr;
  Leases* leases_ = nullptr;
  bool has_taken_over_ = false;
  std::unordered_set<Gfid, GfidHash> created_;
  std::size_t users_ = 0;
  Condition unused_;
};

}  // namespace ashlar::delegation
