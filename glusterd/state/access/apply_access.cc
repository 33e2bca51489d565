// State transitions of the pool's authority, its mode and the grants.
#include <fmt/format.h>

#include <algorithm>

#include "glusterd/state/apply.h"

namespace ashlar::glusterd {
namespace {

Change revised(AccessSettings& access) {
  ++access.revision;
  return {.settings = true};
}

Outcome<Void> check_has_tcp(const Volume& volume) {
  if (volume.transport != VolumeTransport::rdma) return Void{};
  return refuse(
      fmt::format("credentials do not work over RDMA; stop volume {0}, and run 'gluster "
                  "volume set {0} config.transport tcp'",
                  volume.name));
}

Outcome<Void> check_grant_name(const std::string& name) {
  constexpr std::size_t name_bytes_max = 64;  // of a certificate's common name
  constexpr std::string_view letters =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-";
  if (!name.empty() && name.size() <= name_bytes_max && !name.starts_with('-') &&
      name.find_first_not_of(letters) == std::string::npos)
    return Void{};
  return refuse(
      fmt::format("'{}' is not a valid name for a grant; use up to {} letters, digits, "
                  "dots, hyphens and underscores",
                  name, name_bytes_max));
}

}  // namespace

Outcome<Void> check_transport_is_secure(const ClusterState& state, const Command& command) {
  if (state.settings.access.mode == admission::Mode::open) return Void{};
  const auto* create = std::get_if<CreateVolume>(&command);
  const auto* set = std::get_if<SetOptions>(&command);
  const auto selects_rdma = [](const auto& option) {
    return option.first.ends_with("transport") && option.second == "rdma";
  };
  if ((create != nullptr && create->volume.transport == VolumeTransport::rdma) ||
      (set != nullptr && std::ranges::any_of(set->options, selects_rdma)))
    return refuse("the pool is secured, and credentials do not work over RDMA; use transport tcp");
  return Void{};
}

Outcome<Change> apply_command(ClusterState& state, const CreateAuthority& command) {
  AccessSettings& access = state.settings.access;
  if (access.has_authority()) return Change{};
  access.authority_certificate = command.certificate;
  access.authority_key = command.key;
  return revised(access);
}

Outcome<Change> apply_command(ClusterState& state, const SetAccessMode& command) {
  AccessSettings& access = state.settings.access;
  if (access.mode != command.from)
    return refuse(
        "another 'gluster pool secure' has run meanwhile; see 'gluster pool secure status'");
  if (command.to != admission::Mode::open)
    for (const auto& [name, record] : state.volumes) TRY_VOID(check_has_tcp(record.volume));
  access.mode = command.to;
  return revised(access);
}

Outcome<Change> apply_command(ClusterState& state, const AddGrant& command) {
  AccessSettings& access = state.settings.access;
  TRY(const VolumeRecord* record, state.get(command.volume));
  TRY_VOID(check_has_tcp(record->volume));
  TRY_VOID(check_grant_name(command.grant.name));
  if (command.grant.expires_s != 0 && command.grant.expires_s <= command.grant.created_s)
    return refuse("that time has passed; give a later one, or a duration such as 90d");
  if (access.grants_of(command.volume).size() >= AccessSettings::grants_max)
    return refuse(fmt::format("a volume can have at most {} grants; revoke one that is unused",
                              AccessSettings::grants_max));
  access.grants[command.volume].push_back(command.grant);
  return revised(access);
}

Outcome<Change> apply_command(ClusterState& state, const RemoveGrant& command) {
  AccessSettings& access = state.settings.access;
  TRY_VOID(state.get(command.volume));
  std::vector<Grant> rest = access.grants_of(command.volume);
  const auto is_meant = [&](const Grant& one) {
    return one.name == command.name && (command.id.empty() || one.id() == command.id);
  };
  if (std::erase_if(rest, is_meant) == 0)
    return refuse(fmt::format(
        "volume {0} has no grant named {1}{2}; see 'gluster volume grants {0}'", command.volume,
        command.name, command.id.empty() ? "" : " with the key " + command.id));
  if (rest.empty())
    access.grants.erase(command.volume);
  else
    access.grants[command.volume] = std::move(rest);
  return revised(access);
}

}  // namespace ashlar::glusterd
