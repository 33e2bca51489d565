// Help texts: the index, the groups' lists, the usage block, version and places.
#pragma once

#include <string>

#include "cli/commands/command.h"

namespace ashlar::cli {

/// The six lines of `gluster help`, without the blank line that ends it.
std::string help_index();
/// What follows a complaint about words or options, with the blank lines around it.
std::string usage_block();
/// What an option asked for instead of a command.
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
