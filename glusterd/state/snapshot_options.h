// Which options of a volume apply to its snapshots and clones. See
// docs/internals/snapshot-management.md.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "glusterd/state/state.h"

namespace ashlar::glusterd {

/// Whether snapshots and new clones have the origin's current value of the option. Only those that
/// are safe do, because many features change or expire files in the background. A snapshot must
/// also heal itself, and may have another replica count than its volume has now.
bool follows_origin(const std::string& key);

/// The options with which the snapshot's bricks verify checksums and its clients hide the bin.
std::map<std::string, std::string> reading_options(const ClusterState& state,
                                                   const Snapshot& snapshot);

/// What a clone gets beyond the options that follow the origin.
struct CloneSettings {
  std::map<std::string, std::string> options;
  std::vector<QuotaLimit> quota_limits;
  std::vector<std::string> dropped;  ///< The keys of the options that it does not get.
};
CloneSettings clone_settings(const ClusterState& state, const Snapshot& source);

/// The settings that protected the snapshot's files and that the volume no longer has, each as a
/// phrase for a message.
std::vector<std::string> lost_protections(const ClusterState& state, const Snapshot& snapshot);

}  // namespace ashlar::glusterd
