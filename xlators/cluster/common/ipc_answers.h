// How replicate, disperse and stripe answer IPC requests, above all lost_writes::query_ipc.
#pragma once

#include "protocol/cluster/lost_writes.h"
#include "protocol/cluster/migration.h"
#include "xlators/cluster/common/clone_support.h"

namespace ashlar::cluster {

/// The migrator has copied from intact children, so a local loss counts only if too few of them are
/// left. A child that has missed the writes or awaits heal is not intact. Bricks of earlier
/// releases let the migrator read a damaged copy, and call no loss local.
/// cost  1 round trip. Suspends.
inline Result<Ipc::Reply> report_lost_writes(ChildGroup& group, Call& call, const Ipc& query) {
  const InodePtr file = group.inodes().find(lost_writes::file_in(query));
  const bool is_known = file && !group.account(*file).report();
  const Answers<Ipc> answers = group.wind_all(group.up(), call, query);
  ChildSet intact = group.all();
  if (file) intact -= group.account(*file).missed.children();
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

/// `error_of` gets the answers if no child has succeeded. cost  1 round trip. Suspends.
template <class ErrorOf>
Result<Ipc::Reply> answer_ipc(ChildGroup& group, Call& call, const Ipc& op, ErrorOf error_of) {
  if (clones::is_query(op)) return weakest_clone_support(group, call, op);
  if (lost_writes::is_query(op)) return report_lost_writes(group, call, op);
  Answers<Ipc> answers = group.wind_all(group.up(), call, op);
  if (op.op == linkto_writes::support_ipc && !failed(answers).empty())
    return std::move(*answers[failed(answers).front()]);
  const ChildSet done = succeeded(answers);
  if (done.empty()) return std::unexpected(error_of(answers));
  return std::move(**answers[done.front()]);
}

}  // namespace ashlar::cluster
