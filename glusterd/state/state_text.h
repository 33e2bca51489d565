// JSON encoding of commands and of the configuration, for peer messages and the journal.
#pragma once

#include <string>
#include <string_view>

#include "glusterd/state/state.h"

namespace ashlar::glusterd {

std::string encode(const Command& command);
/// errors  inval: not a command · opnotsupp: a command of a newer release, which the message names
Result<Command> decode_command(std::string_view text);

std::string encode(const Brick& brick);
Result<Brick> decode_brick(std::string_view text);
std::string encode(const Volume& volume);
Result<Volume> decode_volume(std::string_view text);
std::string encode(const SnapshotCatalog& catalog);
Result<SnapshotCatalog> decode_snapshot_catalog(std::string_view text, std::string_view file);
std::string encode(const Snapshot& snapshot);
Result<Snapshot> decode_snapshot(std::string_view text, std::string_view file);
std::string encode(const Georep& georep);
Result<Georep> decode_georep(std::string_view text);
std::string encode(const PoolSettings& settings);
/// `source` is the name of the file, for the error.
Result<PoolSettings> decode_settings(std::string_view text, std::string_view source);

/// Encodes the replicated part of the state: everything except this node's UUID and its peer list.
std::string encode(const ClusterState& state);
/// Replaces the replicated part of `state`. On error it changes nothing.
/// errors  inval: not a configuration
Result<Void> decode(std::string_view text, ClusterState& state);

/// Returns the names of the volumes that differ between the two states or exist in only one.
std::vector<std::string> differing_volumes(const ClusterState& a, const ClusterState& b);

}  // namespace ashlar::glusterd
