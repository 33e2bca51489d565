// The virtual xattrs, such as pathinfo, that all children of a group answer together.
#pragma once

#include "xlators/cluster/common/child_group.h"

namespace ashlar::cluster {

/// Whether all children answer this xattr together: pathinfo, node UUIDs, the file inventory, the
/// commands that clear or interrupt locks, and lockinfo.
bool is_location_xattr(std::string_view name);

/// Concatenates the children's values; for node-uuid, returns the first. `label` names the
/// translator in pathinfo. F is Getxattr or Fgetxattr.
/// cost  1 round trip. Suspends.
/// errors  the children's, when all fail
template <class F>
Result<DictReply> gather_locations(ChildGroup& group, Call& call, const F& op,
                                   std::string_view label);

/// Answers locations::holders with the hosts of those of `children` that are connected.
/// kind  locations::copies or locations::fragments
/// errors  notconn: none is connected · a child's. May suspend.
Result<DictReply> gather_holders(ChildGroup& group, Call& call, const InodePtr& file,
                                 ChildSet children, std::string_view kind);

/// Whether the child's pathinfo names this host.
/// cost  1 round trip. Suspends.
bool is_on_this_host(ChildGroup& group, Call& call, std::size_t child);

}  // namespace ashlar::cluster
