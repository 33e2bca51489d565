// Which replica sets use the lead (docs/internals/two-replicas.md).
#pragma once

#include "volfiles/volume.h"

namespace ashlar {

/// Whether a brick of such a set serves alone only while it leads. An explicit quorum type replaces
/// that rule, and a snapshot has no changes that a brick could miss.
inline bool has_lead(const Volume& volume, const Geometry& geometry) {
  return geometry.type == VolumeType::replicate && geometry.replica == 2 &&
         volume.thin_arbiters.empty() && !volume.is_snapshot() &&
         !volume.options.contains("cluster.quorum-type");
}

}  // namespace ashlar
