// Administrative operations on a brick's files: resolve paths, clear locks and blame new replicas.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>
#include <string_view>
#include <vector>

#include "core/graph.h"

namespace ashlar {

/// The translator that serves a brick's clients: the child of protocol/server, or else the top.
Xlator& brick_xlator(Graph& graph);

/// Sends an IPC fop and returns the xdata of the reply as an object of texts and numbers. Suspends.
Result<nlohmann::json> ipc_as_json(Xlator& xlator, Ipc op, Call call = {});

/// Resolves a path from the root. Suspends.
/// errors  inval: the path is not absolute · those of lookup
Result<InodePtr> find_path(Graph& graph, std::string_view path);

/// Returns a path of the object in the volume, or "<gfid:…>" if none is known. Suspends.
std::string path_of(Graph& graph, const Gfid& gfid);

/// The arguments of `volume clear-locks`, which become the virtual xattr glusterfs.clrlk.*.
/// kind   blocked, granted or all
/// type   inode, entry or posix
/// range  a byte range, a base name for entry locks, or empty
struct LocksToClear {
  std::string path, kind, type, range;
};

/// Clears the locks and returns the summary of features/locks. Suspends.
/// errors  those of find_path and getxattr
Result<std::string> clear_locks(Graph& graph, const LocksToClear& what);

/// Records that other replicas of this brick's set are empty: adds all_changes() to each of the
/// root's pending xattrs in `counters`. Suspends.
/// errors  those of xattrop
Result<Void> blame_replicas(Graph& graph, const std::vector<std::string>& counters,
                            bool is_granular);

}  // namespace ashlar
