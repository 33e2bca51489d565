// The file vols/VOLUME/georep.json, with the volume's sessions and its acceptance of a primary.
#pragma once

#include <string>

#include "glusterd/state/state.h"
#include "glusterd/store/file_ops.h"

namespace ashlar::glusterd {

/// `directory` is the volume's. Both block.
Result<Void> save_georep(FileOps& ops, const VolumeRecord& record, const std::string& directory);
Result<Void> load_georep(VolumeRecord& record, const std::string& directory);

}  // namespace ashlar::glusterd
