// Conversion and modification of attributes, shared by the calls on paths, descriptors and handles.
#pragma once

#include "client/libgfapi/include/glusterfs/api/glfs.h"
#include "client/libgfapi/request/request.h"

namespace ashlar::gfapi {

/// Returns attributes in the caller's form. The device number depends only on the volume's name, so
/// it is the same on all clients.
struct stat stat_for_caller(std::string_view volume_name, const Iatt& stat);
inline struct stat stat_for_caller(const Volume& volume, const Iatt& stat) {
  return stat_for_caller(volume.name(), stat);
}
/// Fills `out` unless it is null. The mask is 0 if the attributes are unknown.
void to_glfs_stat(const Iatt& stat, struct glfs_stat* out);

/// A change of attributes: `valid` (setattr_valid) selects the fields of `to`.
struct Change {
  Iatt to;
  std::uint32_t valid = 0;
};
/// An id of -1 is left unchanged.
Change change_of_owner(uid_t uid, gid_t gid);
Change change_of_mode(mode_t mode);
Change change_of_times(const timespec times[2], FileTime now);
/// errors  inval: `stat` is null
Result<Change> change_of(const struct glfs_stat* stat, FileTime now);

Result<Iatt> attributes_of(Request& request, const FdPtr& fd);
/// Apply a change to an object or to an open file. An empty change succeeds. Both suspend.
Result<Void> apply(Request& request, const Iatt& object, const Change& change);
Result<Void> apply(Request& request, const FdPtr& fd, const Change& change);

}  // namespace ashlar::gfapi
