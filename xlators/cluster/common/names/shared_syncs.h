// Lets concurrent syncs of a directory share one request to the bricks of a set.
#pragma once

#include <cstdint>
#include <functional>
#include <map>

#include "core/sync.h"
#include "xlators/cluster/common/child_group.h"

namespace ashlar::cluster {

/// Invariant: a caller is spared its request only by a sync that began after the caller arrived and
/// that has succeeded on every brick. A caller that may have a loss to report is never spared.
/// See docs/internals/sync-ledger.md.
class SharedSyncs {
 public:
  /// Carries out the caller's sync. It sets `is_complete` if every brick has synced. Suspends.
  using Send = std::function<Result<Fsyncdir::Reply>(bool& is_complete)>;

  explicit SharedSyncs(ChildGroup& group) : group_(group) {}

  /// Suspends, and is not interruptible while it waits for other syncs.
  /// cost  that of `send` or less, after the rest of a sync that is under way
  Result<Fsyncdir::Reply> sync(const Call& call, const Fsyncdir& op, const Send& send);

 private:
  /// A directory's shared syncs run one at a time, and are numbered from 1.
  struct Directory {
    std::uint64_t begun = 0, ended = 0, last_complete = 0;
    std::size_t callers = 0;
    Condition changed;
  };

  bool may_share(const Call& call, const Fsyncdir& op) const;
  Result<Fsyncdir::Reply> lead_or_follow(Directory& directory, const Call& call, const Fsyncdir& op,
                                         const Send& send);

  ChildGroup& group_;
  std::map<Gfid, Directory> directories_;  ///< Those that have callers.
};

}  // namespace ashlar::cluster
