// How replicate, disperse and stripe answer lost_writes::query_ipc.
#pragma once

#include "protocol/cluster/lost_writes.h"
#include "xlators/cluster/common/child_group.h"

namespace ashlar::cluster {

/// The migrator has copied from intact children, so a local loss counts only if too few of them are
/// left. A child that has missed the writes or awaits heal is not intact. Bricks of earlier
/// releases let the migrator read a damaged copy, and call no loss local.
/// is_known  the translator itself has an error that no fsync has reported
/// cost  1 round trip. Suspends.
inline Result<Ipc::Reply> report_lost_writes(ChildGroup& group, Call& call, const Ipc& query,
                                             bool is_known) {
  const Answers<Ipc> answers = group.wind_all(group.up(), call, query);
  ChildSet intact = group.all();
  if (const InodePtr file = group.inodes().find(lost_writes::file_in(query)))
    if (const MissedChanges* missed = group.missed_changes(*file)) intact -= missed->children();
  for (const std::size_t child : failed_with(answers, Errno::io)) {
    intact.remove(child);
    const Error& error = answers[child]->error();
    if (!error.xdata.contains(lost_writes::local_key) || !group.can_restore_from(intact))
      return group.raise(Errno::io, error.detail);
  }
  if (is_known) return group.raise(Errno::io, "a sync failed on too many bricks");
  if (!group.can_restore_from((succeeded(answers) | failed(answers)) -
                              failed_with(answers, Errno::notconn)))
    return group.raise(Errno::notconn, "too few bricks have answered");
  return Ipc::Reply{};
}

}  // namespace ashlar::cluster
