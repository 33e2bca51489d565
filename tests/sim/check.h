#pragma once

#include <functional>
#include <set>
#include <string>

#include "tests/sim/cluster.h"

namespace ashlar::sim {

/// A group is about to leave the volume: no file may lie only there, but for those that may be gone for clients, too.
void check_left(Cluster& cluster, std::size_t group,
                const std::function<bool(const std::string& path)>& may_be_gone);

/// Whether a brick's index names something to heal, or a brick with peers is unverified. Suspends.
bool is_heal_due(Cluster& cluster);

/// Whether no brick has a lock, an open descriptor or the marker of a removed sharded file.
bool is_quiet(Cluster& cluster);

/// Call this only if nothing has failed yet: no brick may keep a file in salvage.
void check_no_salvage(Cluster& cluster);

/// The part of check_bricks() that compares the replicas and fragments of each set.
void check_copies(Cluster& cluster);

/// Compares what lies on the bricks: replicas are equal and blame nobody, fragments fit together,
/// every object has its name and its handle, every file is in one group, and where its name hashes to
/// if files were moved, every directory in all; no lock and no fd is left. `seen`: the paths that clients see; all of them are there and nothing else.
/// What is wrong goes to the trace.
void check_bricks(Cluster& cluster, const std::set<std::string>& seen);

}  // namespace ashlar::sim
