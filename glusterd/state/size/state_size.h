// The size of the configuration, which decides how it is stored. See docs/internals/consensus.md.
#pragma once

#include "glusterd/state/state.h"

namespace ashlar::glusterd {

/// Whether the catalog is written in the forms that have each record and each list only once.
bool has_large_catalog(const ClusterState& state);

}  // namespace ashlar::glusterd
