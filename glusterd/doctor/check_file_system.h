// Checks of the file system under a brick, for `gluster doctor` and `gluster system check-classic`.
#pragma once

#include <string>

#include "glusterd/report/findings.h"
#include "volfiles/volume.h"

namespace ashlar::glusterd {

/// Warns of settings with which a power loss can damage synced files. Blocks.
void check_durability(const Brick& brick, const std::string& topic, Findings& findings);

/// Warns if the inodes are too small for the xattrs that the volume gives every file. Blocks.
void check_inode_size(const Volume& volume, const Brick& brick, Findings& findings);

}  // namespace ashlar::glusterd
