// Which callers features/read-only and features/worm leave alone.
#pragma once

#include "core/call.h"
#include "core/fops.h"
#include "core/xlator.h"
#include "protocol/brick/client_link.h"

namespace ashlar {

/// Heal and rebalance must change protected files, but any mount can send their pids. So only the
/// pool's own processes are exempt. Other clients may still complete the records of changes that
/// were permitted, which no application can request by itself.
template <class F>
bool is_exempt_from_protections(const Call& call) {
  const ClientLink* const link = ClientLink::of(call.client);
  return call.is_internal() &&
         (link == nullptr || !link->lacks_password || AnyOf<F, Xattrop, Fxattrop, Ipc>);
}

}  // namespace ashlar
