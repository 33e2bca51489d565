// The check that the mount helper runs before a remount. A client keeps its options, so a remount
// must not appear to change them.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace ashlar {

/// The command line is: glusterfs --check-remount MOUNT-POINT all|some [OPTION...]
/// "all" means that the options are meant to be complete, as those of a line in fstab are.
inline constexpr std::string_view check_remount_option = "--check-remount";

/// Compares the options with those of the mount's client, and prints the differences on standard
/// error. Returns the exit status, which is 1 if an option is new or has another value. Blocks.
int check_remount(const std::vector<std::string>& command_line);

}  // namespace ashlar
