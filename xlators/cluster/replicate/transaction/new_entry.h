#pragma once

#include "xlators/cluster/replicate/group.h"

namespace ashlar::replicate {

/// What a new object of the type (as in st_mode) lacks where heal made it.
Counter counter_for_new(const Group& group, std::uint32_t type);

/// The xdata for an xattrop of the object. Where it has none and finds nobody blamed, a brick of GlusterFS forgets the names that
/// were noted in the directory, also those whose blame is about to come.
Dict keeping_name_index(const Inode& object, Dict xdata = {});

/// Blames `lacking` on `having` for all that a new object needs. Gives those that know of it.
/// cost  1 round trip. Suspends.
ChildSet blame_for_new(Group& group, const Iatt& made, ChildSet having, ChildSet lacking);

}  // namespace ashlar::replicate
