// Requests of an application in the geo-replication simulator.
#pragma once

#include "core/graph.h"

namespace ashlar::sim {

/// Suspends.
template <class F>
Result<typename F::Reply> send_as_user(Graph& client, F op) {
  Call call{.pid = 100, .lk_owner = LkOwner::from_number(client.lane().random() | 1)};
  if constexpr (NewEntry<F>) op.xdata.set_gfid(keys::gfid_req, client.lane().new_gfid());
  return client.top().fop(call, op);
}

}  // namespace ashlar::sim
