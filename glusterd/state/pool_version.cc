// Refuses commands that are too new for a peer.
#include "glusterd/state/pool_version.h"

#include <fmt/format.h>

#include <algorithm>

#include "protocol/previous_release.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {
namespace {

/// The commands that pool_version_min knows come first in Command.
constexpr std::size_t oldest_commands = 55;
static_assert(std::same_as<std::variant_alternative_t<oldest_commands - 1, Command>, RemoveGrant>,
              "add a new command at the end of Command");
constexpr std::uint32_t guarding_reset_version = 8;

std::uint32_t version_of_option(const std::string& key) {
  const VolumeOption* option = find_option(key);
  return std::max(option == nullptr ? 0 : option->pool_version, pool_version_min);
}

}  // namespace

// A new command needs the newest version, so it is safe by default.
std::uint32_t required_pool_version(const Command& command) {
  if (const auto* reset = std::get_if<ResetOptions>(&command))
    return reset->keeps_guards ? guarding_reset_version : version_of_option(reset->key);
  std::uint32_t version = command.index() < oldest_commands ? pool_version_min : pool_version_max;
  if (const auto* set = std::get_if<SetOptions>(&command))
    for (const auto& [key, value] : set->options)
      version = std::max(version, version_of_option(key));
  return version;
}

std::uint32_t pool_version(const ClusterState& state) {
  std::uint32_t version = pool_version_max;
  for (const Peer& peer : state.peers) version = std::min(version, peer.pool_version);
  return version;
}

std::string peers_older_than(const ClusterState& state, std::uint32_t version) {
  std::string names;
  for (const Peer& peer : state.peers) {
    if (peer.pool_version >= version) continue;
    if (!names.empty()) names += ", ";
    names += peer.hostnames.empty() ? peer.uuid.text() : peer.hostnames.front();
  }
  return names;
}

Outcome<Void> check_pool_version(const ClusterState& state, const Command& command) {
  if (const std::string refused = peers_older_than(state, pool_version_min); !refused.empty())
    return refuse(fmt::format("the pool accepts no commands while glusterd on {} {}", refused,
                              previous_release::refusal),
                  cli_protocol::op_errno::not_supported);
  const std::string older = peers_older_than(state, required_pool_version(command));
  if (older.empty()) return Void{};
  return refuse(fmt::format("this command is not available until all nodes are upgraded. Upgrade "
                            "Ashlar and restart glusterd on: {}",
                            older),
                cli_protocol::op_errno::not_supported);
}

}  // namespace ashlar::glusterd
