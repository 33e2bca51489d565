// Tells whether changes of names are atomic in a set. See docs/reference/guarantees.md.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "glusterd/health/pool_report.h"
#include "volfiles/volume.h"

namespace ashlar::glusterd {

/// Returns the reason as a clause, or an empty string if they are atomic.
/// volume  the part with the set's geometry
std::string why_names_are_not_atomic(const Volume& volume, const std::vector<PoolMember>& members,
                                     std::span<const Brick> set);

}  // namespace ashlar::glusterd
