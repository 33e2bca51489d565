// The directory listings of a single child that heal works with.
#pragma once

#include "xlators/cluster/common/child_group.h"

namespace ashlar::cluster {

/// Names in the volume's root with this prefix are hidden from clients, see AnonymousInodes.
inline constexpr std::string_view anonymous_prefix = ".glusterfs-anonymous-inode-";

/// All entries of the directory on one child, except "." and "..". Each readdir carries `xdata`.
/// cost  2 round trips, and 1 for every 128 KiB. Suspends.
/// errors  the child's
Result<std::vector<DirEntry>> entries_on(ChildGroup& group, Call& call, const InodePtr& directory,
                                         std::size_t child, const Dict& xdata);
/// As entries_on(), but returns only the names, sorted.
Result<std::vector<std::string>> names_on(ChildGroup& group, Call& call, const InodePtr& directory,
                                          std::size_t child);
/// The parent and name of the directory on one child.
/// cost  1 round trip. Suspends.
/// errors  the child's
Result<Loc> location_of_directory(ChildGroup& group, Call& call, std::size_t child,
                                  const InodePtr& directory);
/// Whether the entry belongs to the brick's own bookkeeping rather than to the volume.
bool is_private(const Inode& directory, std::string_view entry);

}  // namespace ashlar::cluster
