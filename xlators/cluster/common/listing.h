// The directory listings of single children that heal works with, and their comparison.
#pragma once

#include "protocol/cluster/listings.h"
#include "xlators/cluster/common/child_group.h"

namespace ashlar::cluster {

/// Names in the volume's root with this prefix are hidden from clients, see AnonymousInodes.
inline constexpr std::string_view anonymous_prefix = ".glusterfs-anonymous-inode-";

/// All entries of the directory on one child, except "." and "..". Each readdir carries `xdata`.
/// cost  2 round trips, and 1 for every 128 KiB. Suspends.
/// errors  the child's
Result<std::vector<DirEntry>> entries_on(ChildGroup& group, Call& call, const InodePtr& directory,
                                         std::size_t child, const Dict& xdata);
/// As entries_on(), but passes each entry with its attributes to `visit`.
Result<Void> visit_entries_on(ChildGroup& group, Call& call, const InodePtr& directory,
                              std::size_t child, const std::function<void(DirEntry&)>& visit);
/// As entries_on(), but returns only the names, sorted.
Result<std::vector<std::string>> names_on(ChildGroup& group, Call& call, const InodePtr& directory,
                                          std::size_t child);
/// As names_on(), for the names that lead to the file.
Result<std::vector<std::string>> names_of_file_on(ChildGroup& group, Call& call,
                                                  const InodePtr& directory, std::size_t child,
                                                  const Gfid& file);
/// False if two of the children report different digests of the directory. A child that fails, or
/// whose release has no digests, does not count.
/// cost  1 round trip. Suspends.
bool have_same_digest(ChildGroup& group, Call& call, const InodePtr& directory, ChildSet children,
                      listing_keys::Digest digest);
struct DifferingEntry {
  std::string name;
  ChildSet lacking;  ///< Empty if only the sizes differ.
};
/// The entries in which the children differ, as far as `digest` covers them. A child that fails
/// does not count.
/// cost  as entries_on(). Suspends.
/// errors  those of a child for which is_child_failure() does not hold
Result<std::vector<DifferingEntry>> differing_entries(ChildGroup& group, Call& call,
                                                      const InodePtr& directory, ChildSet children,
                                                      listing_keys::Digest digest);
/// The parent and name of the directory on one child.
/// cost  1 round trip. Suspends.
/// errors  the child's
Result<Loc> location_of_directory(ChildGroup& group, Call& call, std::size_t child,
                                  const InodePtr& directory);
/// Whether the entry belongs to the brick's own bookkeeping rather than to the volume.
bool is_private(const Inode& directory, std::string_view entry);

}  // namespace ashlar::cluster
