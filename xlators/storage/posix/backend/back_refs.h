#pragma once

#include <mutex>

#include "xlators/storage/posix/backend/backend.h"

/// How an object tells where it is linked (`spec/brick.md` §5, §11.4). Any thread.
namespace ashlar::posix {

/// Links beyond this one are not noted in gfid2path any more.
inline constexpr std::uint64_t gfid2path_links_max = 500;

struct Gfid2Path {
  std::string key;    ///< trusted.gfid2path.<16 hex digits>
  std::string value;  ///< <pgfid>/<name>
};
Gfid2Path gfid2path(const Gfid& parent, std::string_view name);
/// Records a further name of the object in gfid2path.
/// errors  nospc: there is no room, and the name is only missing from the object's list of paths
Errno add_gfid2path(const Brick& brick, const Node& node, const Gfid& parent,
                    std::string_view name);
/// "trusted.pgfid.<pgfid>"
std::string pgfid_key(const Gfid& parent);
/// Adds `difference` to the count of links below `parent`; at 0 the xattr goes. The caller holds
/// the object's update lock. cost  2 syscalls
/// errors  nodata: a missing count was to be lowered · io: the xattr is not 4 bytes long
Errno add_to_pgfid(const Node& node, const Gfid& parent, int difference);

/// The paths in the volume, by gfid2path xattrs; for directories by their handles.
/// errors  nodata: none is noted
Result<std::string> gfid_to_path(const Brick& brick, const Node& node, const struct stat& st,
                                 const Gfid& gfid, std::string_view separator);
/// The paths of glusterfs.ancestry.path: directories by their handles, others by trusted.pgfid.*,
/// several joined by ':'. errors  nodata
Result<std::string> ancestry_path(const Brick& brick, const Node& node, const struct stat& st,
                                  const Gfid& gfid);
/// Before a file loses a name with the whole directory `dirfd`: takes the reference to it away,
/// unless the volume has a directory of the same gfid with that name. cost  3 syscalls
void forget_name_below(const Brick& brick, int dirfd, const char* name, const struct stat& st);
/// The file has no name: what tells of those that it had goes. cost  1 syscall and 1 for each
void forget_all_names(const Node& node);
/// One way from the root to an object: gfids and names of the directories, the root first and named
/// "/". errors  as Brick::directory_place
struct Ancestor {
  Gfid gfid;
  std::string name;
};
Result<std::vector<Ancestor>> ancestors_of_directory(const Brick& brick, const Gfid& gfid);
/// For an object that is no directory: every (parent, name) below the parents of trusted.pgfid.*.
Result<std::vector<DirectoryPlace>> places_by_pgfid(const Brick& brick, const Node& node,
                                                    const struct stat& st);

}  // namespace ashlar::posix
