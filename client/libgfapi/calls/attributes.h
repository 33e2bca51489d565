#pragma once

#include "client/libgfapi/include/glusterfs/api/glfs.h"
#include "client/libgfapi/request/request.h"

namespace ashlar::gfapi {

/// Attributes as programs get them: with the volume's device number, the same on all clients.
struct stat stat_for_caller(std::string_view volume_name, const Iatt& stat);
inline struct stat stat_for_caller(const Volume& volume, const Iatt& stat) {
  return stat_for_caller(volume.name(), stat);
}
/// Fills `out`, if there is one; of attributes that are not known, the mask is 0.
void to_glfs_stat(const Iatt& stat, struct glfs_stat* out);

/// What a change of attributes sets (setattr_valid), and to what.
struct Change {
  Iatt to;
  std::uint32_t valid = 0;
};
Change change_of_times(const timespec times[2], FileTime now);
/// errors  inval: no attributes
Result<Change> change_of(const struct glfs_stat* stat, FileTime now);

Result<Iatt> attributes_of(Request& request, const FdPtr& fd);
/// To an object, or to an open file; nothing to change is no error. Suspend.
Result<Void> apply(Request& request, const Iatt& object, const Change& change);
Result<Void> apply(Request& request, const FdPtr& fd, const Change& change);

}  // namespace ashlar::gfapi
