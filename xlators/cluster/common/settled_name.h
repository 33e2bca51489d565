// Lookups whose answer heal cannot change afterwards.
//
// An interrupted change can reach a single brick, and heal may complete it later. A caller that
// acts on a name without changing it would therefore not be safe from a brick that is down.
#pragma once

#include <cstddef>

#include "core/xlator.h"
#include "protocol/keys.h"
#include "xlators/cluster/common/answers.h"

namespace ashlar::cluster {

inline bool settles_name(const Lookup& op) {
  return op.loc.is_named() && op.loc.parent && op.xdata.contains(settle_name_key);
}

/// The children on which the name leads to `gfid`, or that lack the name if `gfid` is null.
inline ChildSet confirming(const Answers<Lookup>& answers, const Gfid& gfid) {
  if (gfid.is_null()) return without_object(answers);
  return succeeded(answers).where(
      [&](std::size_t child) { return (*answers[child])->stat.gfid == gfid; });
}

/// Answers the lookup as any other, and then calls `settle(const Gfid&)` with the gfid that it has
/// found, which is null for a missing name. Suspends
template <class Settle>
Result<Lookup::Reply> lookup_and_settle(Xlator& xlator, Call& call, Lookup op, Settle settle) {
  op.xdata.erase(settle_name_key);
  Result<Lookup::Reply> reply = xlator.fop(call, op);
  if (!reply && reply.error() != Errno::noent && reply.error() != Errno::stale) return reply;
  TRY_VOID(settle(reply ? reply->stat.gfid : Gfid::null()));
  return reply;
}

}  // namespace ashlar::cluster
