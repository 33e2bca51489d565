// The records of the LVM snapshots that GlusterFS took, in snaps/ of the working directory. Ashlar
// lists and deletes the records, but neither serves the snapshots nor touches their devices.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "core/result.h"

namespace ashlar::glusterd {

struct SnapshotRecord {
  std::string name;
  std::string id;
  std::string description;
  std::uint64_t created_s = 0;
  std::string volume;                // the volume of which the snapshot was taken
  std::string snapshot_volume;       // GlusterFS's name for the read-only copy
  std::vector<std::string> devices;  // the logical volumes, as "HOST:/dev/GROUP/NAME"
};

/// Returns the records, oldest first. Blocks.
/// errors  inval: a file is damaged, which the message names · errno of the file system
Result<std::vector<SnapshotRecord>> read_snapshot_records(const std::string& working_directory);

}  // namespace ashlar::glusterd
