// Checks for the features of GlusterFS that Ashlar lacks. `gluster doctor` runs them on the current
// configuration, and `gluster system check-classic` on a working directory of GlusterFS.
#pragma once

#include <string>

#include "glusterd/report/findings.h"
#include "glusterd/state/state.h"

namespace ashlar::glusterd {

/// Warns of the pool's options that are ignored.
void check_inherited_options(const ClusterState& state, Findings& findings);

/// Warns of what the volume serves its files without. Every finding has the topic `topic`.
void check_inherited_features(const ClusterState& state, const VolumeRecord& record,
                              const std::string& topic, Findings& findings);

/// Reports what a move to Ashlar means for each volume in the working directory. It only reads, and
/// GlusterFS may be running. Blocks.
Findings check_classic(const std::string& working_directory);

}  // namespace ashlar::glusterd
