// Commands and configurations as text: what nodes of a pool send each other and keep in journals.
#pragma once

#include <string>
#include <string_view>

#include "glusterd/state/state.h"

namespace ashlar::glusterd {

std::string encode(const Command& command);
/// errors  inval: not a command, or one of a newer release, which is named
Result<Command> decode_command(std::string_view text);

std::string encode(const Brick& brick);
Result<Brick> decode_brick(std::string_view text);
std::string encode(const Volume& volume);
Result<Volume> decode_volume(std::string_view text);

/// What all nodes have in common: everything but who this node is and who its peers are.
std::string encode(const ClusterState& state);
/// Fills in the common part of `state`, or changes nothing.
/// errors  inval: not a configuration
Result<Void> decode(std::string_view text, ClusterState& state);

/// Names of the volumes that are not the same in both.
std::vector<std::string> differing_volumes(const ClusterState& a, const ClusterState& b);

}  // namespace ashlar::glusterd
