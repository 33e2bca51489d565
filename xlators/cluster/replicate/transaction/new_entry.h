// The changelog updates for a new object that some replicas lack.
#pragma once

#include "xlators/cluster/replicate/group.h"

namespace ashlar::replicate {

/// The blame for a replica of this file type (as in st_mode) that heal has yet to fill.
Counter counter_for_new(const Group& group, std::uint32_t type);

/// Returns xdata for an xattrop that keeps a directory's index of changed names. A GlusterFS brick
/// clears that index if an xattrop without xdata finds no blame, even if the blame is about to
/// come.
Dict keeping_name_index(const Inode& object, Dict xdata = {});

/// Blames `lacking` on `having` for everything that a new object needs. Returns the children that
/// recorded the blame.
/// cost  1 round trip. Suspends.
ChildSet blame_for_new(Group& group, const Call& caller, const Iatt& made, ChildSet having,
                       ChildSet lacking);

}  // namespace ashlar::replicate
