// What replicate and disperse have in common for COPY_FILE_RANGE.
#pragma once

#include "protocol/cluster/clones.h"
#include "xlators/cluster/common/child_group.h"

namespace ashlar::cluster {

/// Answers clones::support_ipc for a set of bricks, all of which must take part in a copy.
/// cost  1 round trip. Suspends.
inline Ipc::Reply weakest_clone_support(ChildGroup& group, Call& call, const Ipc& query) {
  if (group.up() != group.all()) return clones::answer(clones::Support::none);
  const Answers<Ipc> answers = group.wind_all(group.all(), call, query);
  clones::Support weakest = clones::Support::shares;
  std::uint64_t block = clones::block_bytes;
  for (const auto& answer : answers) {
    weakest = std::min(weakest, answer ? clones::support_in(*answer) : clones::Support::none);
    if (answer && *answer) block = std::max(block, clones::block_bytes_in((*answer)->xdata));
  }
  return clones::answer(weakest, block);
}

/// The call for a copy that the bricks make under locks which have just been granted. A request
/// that was sent again after a reconnect would read the source without its lock.
inline Call for_locked_copy(const ChildGroup& group, Call call) {
  call.locks_since = std::min(call.locks_since, group.lane().now());
  return call;
}

/// Each brick reads only its own copy of the source, whereas a reader can avoid a damaged one. So
/// after such an error the caller reads and writes the range, and gets the error if it remains.
inline Result<CopyFileRange::Reply> leave_damage_to_caller(const ChildGroup& group,
                                                           Result<CopyFileRange::Reply> reply) {
  if (!reply && is_damage(reply.error().code))
    return group.raise(Errno::xdev, describe(reply.error()));
  return reply;
}

}  // namespace ashlar::cluster
