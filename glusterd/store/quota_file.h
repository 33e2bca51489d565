// The file quota.json in a volume's directory, which holds its quota limits.
#pragma once

#include <string>

#include "glusterd/state/state.h"
#include "glusterd/store/file_ops.h"

namespace ashlar::glusterd {

/// Call this before `info` is written. The file names its quota-version, so it has no effect until
/// `info` has that version too, and none after quota has been disabled. Blocks.
Result<Void> save_quota_limits(FileOps& ops, const VolumeRecord& record,
                               const std::string& directory);
/// `record` has been read from `info` already. Blocks.
/// errors  inval: the file is damaged · those of the file system
Result<Void> load_quota_limits(VolumeRecord& record, const std::string& directory);

}  // namespace ashlar::glusterd
