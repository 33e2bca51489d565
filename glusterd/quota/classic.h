// Quota on the way from GlusterFS and back to it. All functions block, and none needs a daemon.
#pragma once

#include <string>
#include <vector>

#include "core/result.h"
#include "glusterd/state/state.h"

namespace ashlar::glusterd {

/// Returns the limits that GlusterFS lists in quota.conf in the volume's directory, without their
/// values. A missing file lists none.
/// errors  inval: the file has an unknown format · those of the file system
Result<std::vector<QuotaLimit>> read_quota_conf(const std::string& volume_directory);

/// The xattr of a directory in which GlusterFS keeps the hard limit and the soft percentage.
std::string limit_xattr(const Volume& volume, bool is_objects);

struct QuotaWarning {
  std::string text;
  std::string remedy;
};

/// Returns a warning for each directory that would exceed its limit when counted by length, and
/// for each limit that cannot be imported.
/// GlusterFS counts allocated blocks instead, and no shards. The usage is extrapolated from
/// `local_bricks`, whose limited directories are walked.
std::vector<QuotaWarning> classic_quota_warnings(const Volume& volume,
                                                 const std::vector<Brick>& local_bricks,
                                                 const std::string& volume_directory);

/// Returns a warning for each limit of an existing directory that GlusterFS had and that is not
/// among `current`, unless the administrator has probably removed it since the import.
std::vector<QuotaWarning> lost_limit_warnings(const Volume& volume,
                                              const std::vector<QuotaLimit>& current,
                                              const std::vector<Brick>& local_bricks,
                                              const std::string& volume_directory);

/// Returns a shell script that enables quota under GlusterFS and sets the record's limits.
std::string restore_quota_script(const VolumeRecord& record,
                                 const std::vector<Brick>& local_bricks);

}  // namespace ashlar::glusterd
