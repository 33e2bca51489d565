// Back references: the xattrs that record under which names an object is linked. See
// docs/internals/brick-xattrs.md.
#pragma once

#include <mutex>

#include "xlators/storage/posix/backend/backend.h"

/// Any thread.
namespace ashlar::posix {

/// Links beyond this number get no gfid2path xattr.
inline constexpr std::uint64_t gfid2path_links_max = 500;

struct Gfid2Path {
  std::string key;    ///< trusted.gfid2path.<16 hex digits>
  std::string value;  ///< <pgfid>/<name>
};
Gfid2Path gfid2path(const Gfid& parent, std::string_view name);
/// Records a further name of the object in gfid2path. An object that has used up its room for
/// xattrs goes without, and its list of paths lacks the name.
/// errors  nospc: the file system is full
Errno add_gfid2path(const Brick& brick, const Node& node, const Gfid& parent,
                    std::string_view name);
/// "trusted.pgfid.<pgfid>"
std::string pgfid_key(const Gfid& parent);
/// Adds `difference` to the count of links in `parent`, and removes the xattr at 0. The caller
/// holds the object's update lock.
/// cost  2 syscalls
/// errors  nodata: a count to be lowered does not exist · io: the xattr is not 4 bytes long
Errno add_to_pgfid(const Node& node, const Gfid& parent, int difference);
/// Sets that count to the number of names that the file has in `parent`, which it lists.
Errno recount_pgfid(const Brick& brick, const Node& node, const Gfid& parent,
                    const struct stat& st);

/// Returns the names that the gfid2path xattrs of a non-directory record. Some may be out of date.
Result<std::vector<EntryLocation>> recorded_names(const Node& node);
/// Returns the object's paths in the volume. Directories are resolved by their handles, other
/// objects by their gfid2path xattrs.
/// errors  nodata: no path is recorded
Result<std::string> gfid_to_path(const Brick& brick, const Node& node, const struct stat& st,
                                 const Gfid& gfid, std::string_view separator);
/// Returns the value of glusterfs.ancestry.path: the object's paths, separated by ':'. Directories
/// are resolved by their handles, other objects by trusted.pgfid.*.
/// errors  nodata
Result<std::string> ancestry_path(const Brick& brick, const Node& node, const struct stat& st,
                                  const Gfid& gfid);
/// Removes a file's reference to `name` before the whole directory `dirfd` is purged. The reference
/// stays if a live directory with the same gfid has the file under that name.
/// cost  3 syscalls
void remove_back_ref_below(const Brick& brick, int dirfd, const char* name, const struct stat& st);
/// Removes all back references of a file that has no name left.
/// cost  1 syscall and 1 for each reference
void remove_all_back_refs(const Node& node);
/// One directory on the path from the root to an object. The root comes first and is named "/".
/// errors  as Brick::directory_location
struct Ancestor {
  Gfid gfid;
  std::string name;
};
Result<std::vector<Ancestor>> ancestors_of_directory(const Brick& brick, const Gfid& gfid);
/// Finds every (parent, name) of a non-directory in the parents that trusted.pgfid.* lists.
Result<std::vector<EntryLocation>> locations_by_pgfid(const Brick& brick, const Node& node,
                                                      const struct stat& st);

}  // namespace ashlar::posix
