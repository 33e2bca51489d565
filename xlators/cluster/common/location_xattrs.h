#pragma once

#include "xlators/cluster/common/child_group.h"

// Xattrs that tell where things are, of all children together.
namespace ashlar::cluster {

/// pathinfo, node uuids, a census, the command that clears locks, and the locks of a descriptor that moves.
bool is_location_xattr(std::string_view name);

/// Texts of all children as one; the node's uuid of the first that tells. `label`: in pathinfo.
/// F: Getxattr, Fgetxattr. cost  1 round trip. Suspends. errors  the children's, when all fail
template <class F>
Result<DictReply> gather_locations(ChildGroup& group, Call& call, const F& op,
                                   std::string_view label);

/// The child's brick is here, as far as it can tell. cost  1 round trip. Suspends.
bool is_on_this_host(ChildGroup& group, Call& call, std::size_t child);

}  // namespace ashlar::cluster
