// Chooses the replica whose times heal keeps.
#pragma once

#include <cstddef>
#include <utility>

#include "xlators/cluster/replicate/good_replicas.h"

namespace ashlar::replicate {

/// Returns the one of `others` with the latest times, or `source` if none has later ones. A source
/// can lack the times of changes that it has missed, or has made just before it was killed.
inline std::size_t with_latest_times(const ReplicaStates& seen, std::size_t source,
                                     ChildSet others) {
  const auto times_of = [&](std::size_t child) {
    const auto& state = seen[child];
    return state ? std::pair(state->stat.ctime, state->stat.mtime)
                 : std::pair<FileTime, FileTime>();
  };
  for (const std::size_t child : others)
    if (times_of(child) > times_of(source)) source = child;
  return source;
}

}  // namespace ashlar::replicate
