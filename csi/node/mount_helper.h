// Runs mount.glusterfs, which alone knows the options of a client. Both functions block.
#pragma once

#include <string>

#include "csi/node/state_directory.h"

namespace ashlar::csi {

/// Returns the path of a program that is installed beside this one.
std::string sibling_program(const std::string& name);

/// Checks the names of the options without mounting.
/// errors  invalid_argument
Outcome<Void> check_client_options(const std::string& options);

/// Starts a client, which logs to this process's standard output.
/// errors  not_found: there is no such volume · unavailable · invalid_argument: the client rejects
///         the value of an option
Outcome<Void> mount_volume(const VolumeMount& mount, const std::string& mount_point);

}  // namespace ashlar::csi
