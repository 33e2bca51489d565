// The help commands, the usage block, and the output of --version and --print-*.
#pragma once

#include <string>

#include "cli/commands/command.h"

namespace ashlar::cli {

/// The list of help commands that `gluster --help` prints. `gluster help` adds an empty line.
std::string help_index();
/// The text that follows an error about an unknown word or option, with its empty lines.
std::string usage_block();
/// The output of an option such as --version, which replaces the command.
Output show_information(Options::Show show);

/// The help commands, one for each group, `help` and `help all`.
Output show_help(Session&, Args);
Output show_help_all(Session&, Args);
Output show_peer_help(Session&, Args);
Output show_volume_help(Session&, Args);
Output show_bitrot_help(Session&, Args);
Output show_quota_help(Session&, Args);
Output show_snapshot_help(Session&, Args);
Output show_global_help(Session&, Args);
Output show_system_help(Session&, Args);

}  // namespace ashlar::cli
