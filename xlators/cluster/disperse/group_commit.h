// Group commit: the writes that wait for the previous change of a file are sent as one change.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "xlators/cluster/disperse/stripe_io.h"

namespace ashlar::disperse {

/// An encoded write that waits to be sent. It lives on the stack of its fop, which keeps all other
/// fops out of its stripes. Therefore no two queued writes share a stripe.
struct QueuedWrite {
  const Call& call;
  FdPtr fd;
  std::uint64_t offset = 0;
  const Payload& data;
  StripeIo::Encoded stripes;
  StripeIo::Extras extras = {};
  bool is_synchronous = false;  ///< The write must be durable before it is acknowledged.

  bool has_failed_in_group = false;
  std::optional<Result<PrePostReply>> outcome = {};
  Condition changed = {};  ///< Signaled when the write has an outcome or is first in the queue.
};

/// Sends the queued writes of a file. Only one change of a file may be in doubt at a time, so the
/// first write in the queue takes along all others that the bricks need not tell apart from it.
///
/// Promise  a group has one version step, and takes effect completely or not at all. A write does
///          not fail because the bricks refuse another write of its group.
class GroupCommit {
 public:
  GroupCommit(Group& group, StripeIo& io) : group_(group), io_(io) {}

  /// Returns the attributes of the file before and after the write. The caller has a Shield, and
  /// does not hold `held.writing`.
  /// cost  that of StripeIo::send and, if synchronous, HeldLock::sync, for each group. Suspends.
  /// errors  theirs
  Result<PrePostReply> write(HeldLock& held, QueuedWrite& write);

 private:
  using Writes = std::vector<QueuedWrite*>;

  bool may_be_grouped(const HeldLock& held, const QueuedWrite& write) const;
  Writes next_group(const HeldLock& held) const;
  Result<PrePostReply> send(HeldLock& held, const Writes& writes);
  void commit_next_group(HeldLock& held);

  Group& group_;
  StripeIo& io_;
};

}  // namespace ashlar::disperse
