#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "core/graph.h"

namespace ashlar {

/// The xlator that a brick's clients get: the one below protocol/server, or the top.
Xlator& brick_xlator(Graph& graph);

/// Walks down from the root. Suspends. errors  inval: the path is not absolute · those of lookup
Result<InodePtr> find_path(Graph& graph, std::string_view path);

/// A path of the object in the volume, or "<gfid:…>" when the storage does not know any. Suspends.
std::string path_of(Graph& graph, const Gfid& gfid);

/// What `volume clear-locks` is to clear (`spec/wire.md` §6, glusterfs.clrlk).
/// kind  blocked, granted or all      type  inode, entry or posix      range  or basename, or ""
struct LocksToClear {
  std::string path, kind, type, range;
};

/// Clears them and gives the sentence about it. Suspends.
/// errors  those of find_path and getxattr
Result<std::string> clear_locks(Graph& graph, const LocksToClear& what);

/// The brick notes that copies of its group are empty: one change of everything on each of their `counters`. Suspends.
/// errors  those of xattrop
Result<Void> blame_replicas(Graph& graph, const std::vector<std::string>& counters,
                            bool is_granular);

}  // namespace ashlar
