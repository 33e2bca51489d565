// How replicate, disperse and stripe answer lost_writes::query_ipc.
#pragma once

#include "protocol/cluster/lost_writes.h"
#include "xlators/cluster/common/child_group.h"

namespace ashlar::cluster {

/// A loss on one child counts despite redundancy, because the migrator may have read that child.
/// is_known  the translator itself has an error that no fsync has reported
/// cost  1 round trip. Suspends.
inline Result<Ipc::Reply> report_lost_writes(ChildGroup& group, Call& call, const Ipc& query,
                                             bool is_known) {
  for (auto& answer : group.wind_all(group.up(), call, query))
    if (answer && lost_writes::is_loss(*answer)) return *std::move(answer);
  if (is_known) return group.raise(Errno::io, "a sync failed on too many bricks");
  return Ipc::Reply{};
}

}  // namespace ashlar::cluster
