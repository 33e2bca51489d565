#pragma once

#include "xlators/cluster/common/child_group.h"

namespace ashlar::cluster {

/// What names of the volume's root are hidden from clients: see AnonymousInodes.
inline constexpr std::string_view anonymous_prefix = ".glusterfs-anonymous-inode-";

/// All entries that one child has in the directory, but for "." and "..". `xdata` goes with each readdir.
/// cost  2 round trips, and 1 for every 128 KiB. Suspends. errors  the child's
Result<std::vector<DirEntry>> entries_on(ChildGroup& group, Call& call, const InodePtr& directory,
                                         std::size_t child, const Dict& xdata);
/// All names that one child has in the directory, sorted. cost, errors  as entries_on
Result<std::vector<std::string>> names_on(ChildGroup& group, Call& call, const InodePtr& directory,
                                          std::size_t child);
/// Where a child has the directory. cost  1 round trip. Suspends. errors  the child's
Result<Loc> location_of_directory(ChildGroup& group, Call& call, std::size_t child,
                                  const InodePtr& directory);
/// The brick's own, not the volume's.
bool is_private(const Inode& directory, std::string_view entry);

}  // namespace ashlar::cluster
