// The clients of the export that ganesha.enable creates. See docs/guide/nfs.md.
#pragma once

#include <string>
#include <vector>

#include "glusterd/commands/services.h"
#include "glusterd/state/state.h"

namespace ashlar::glusterd {

/// Returns the words that tell the hook `ganesha` whom the export admits after a change of options.
/// There are none unless the volume is exported.
/// errors  the change enables the export, and auth.allow names no host or a node is too old
Outcome<std::vector<std::string>> nfs_export_arguments(const ClusterState& state,
                                                       const Volume& before, const Volume& after);

/// Rewrites the clients of all exports, which depend on whether the pool is secured. Suspends.
Outcome<Void> update_nfs_exports(Services& services);

}  // namespace ashlar::glusterd
