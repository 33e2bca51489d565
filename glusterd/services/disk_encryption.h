// Finds out from sysfs whether a directory of this node is stored on dm-crypt devices only.
#pragma once

#include <string>

#include "glusterd/state/command_error.h"
#include "volfiles/volume.h"

namespace ashlar::glusterd {

/// The option storage.require-encryption.
bool requires_encryption(const Volume& volume);

/// Checks the file system that has the directory, or would have it if it were created. Blocks.
/// errors  the text is a clause that names the device, such as "the device sdb is not encrypted"
Outcome<Void> check_encrypted_directory(const std::string& path);

/// Checks that every path from a block device down to the disks passes dm-crypt. Blocks.
/// sysfs   where sysfs is mounted
/// number  the device's "MAJOR:MINOR"
Outcome<Void> check_encrypted_device(const std::string& sysfs, const std::string& number);

/// The same for each device of the btrfs file system with this UUID. Blocks.
Outcome<Void> check_encrypted_btrfs(const std::string& sysfs, const std::string& uuid);

}  // namespace ashlar::glusterd
