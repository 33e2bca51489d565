// What replicate and disperse have in common when they send several writes in one request.
#pragma once

#include <algorithm>

#include "core/xlator.h"
#include "protocol/monitoring/trace.h"

namespace ashlar::cluster {

/// Anonymous descriptors have no state on the bricks. Sharding makes a new one for each write.
inline bool is_same_descriptor(const Fd& a, const Fd& b) {
  return &a == &b || (a.is_anonymous() && b.is_anonymous() && a.flags() == b.flags());
}

/// The bricks check a request against the permissions, locks and limits of one caller. The pid only
/// identifies internal callers there, so the threads of a process may share a request.
inline bool is_same_caller(const Call& a, const Call& b) {
  return a.uid == b.uid && a.gid == b.gid && a.groups == b.groups && a.lk_owner == b.lk_owner &&
         std::min(a.pid, 0) == std::min(b.pid, 0) && a.time_flags == b.time_flags &&
         a.priority == b.priority && a.locks_since == b.locks_since;
}

/// Makes the call of a shared request stand for `other` too.
inline void include_call(Call& shared, const Call& other) {
  shared.time = std::max(shared.time, other.time);
  shared.deadline = std::max(shared.deadline, other.deadline);
  if (trace::is_sampled(other.id)) shared.id = other.id;
}

}  // namespace ashlar::cluster
