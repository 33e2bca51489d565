// The questions about quota that only all subvolumes together can answer (docs/internals/quota.md).
#pragma once

#include "core/xlator.h"
#include "protocol/keys.h"

namespace ashlar::distribute {

/// Asks all subvolumes whether `object` fits into `directory`. If that stays unknown for a file,
/// the file's bricks decide.
/// errors  dquot · xdev: a brick cannot tell the size of a directory, so the caller has to copy it.
/// Suspends; cost 2 round trips
Result<Void> check_quota_move(Xlator& distribute, const Call& caller, const Loc& object,
                              const InodePtr& directory);

/// Runs `send(request)` for a rename or a link. If that would put a directory or a striped file
/// under another limit, the bricks refuse it until the whole object is known to fit. Suspends; no
/// cost otherwise
template <class F, class Send>
Result<typename F::Reply> move_within_quota(Xlator& distribute, Call& call, F& op, Send send) {
  if (!op.to.parent || op.from.parent == op.to.parent || call.is_internal()) return send(op);
  F first = op;
  first.xdata.set_int(quota_keys::unmeasured, 1);
  Result<typename F::Reply> reply = send(first);
  if (reply || reply.error() != Errno::dquot) return reply;
  TRY_VOID(check_quota_move(distribute, call, op.from, op.to.parent));
  return send(op);
}

/// Lowers the figures of a quota to what the volume's disks can hold.
void fit_to_disks(Statvfs& quota, const Statvfs& disks);

}  // namespace ashlar::distribute
