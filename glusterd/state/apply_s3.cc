// State transitions of the S3 gateways and their access keys.
#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <string>

#include "glusterd/state/apply.h"
#include "protocol/s3/status.h"

namespace ashlar::glusterd {
namespace {

/// Stores the settings. A volume that has neither a gateway nor keys has no entry.
Change store_s3_gateway(ClusterState& state, const std::string& volume, S3Gateway gateway) {
  if (gateway == S3Gateway{}) {
    state.settings.s3_gateways.erase(volume);
  } else {
    state.settings.s3_gateways[volume] = std::move(gateway);
  }
  return {.settings = true};
}

Outcome<Void> check_access_key(const s3::AccessKey& key) {
  if (!s3::is_key_name(key.name))
    return refuse(fmt::format(
        "'{}' is not a valid key name; use up to {} letters, digits and the characters . _ @ -, "
        "and begin with a letter or a digit",
        key.name, s3::AccessKey::name_bytes_max));
  if (key.groups.size() > s3::AccessKey::groups_max)
    return refuse(fmt::format("a key can have at most {} groups", s3::AccessKey::groups_max));
  if (key.is_read_only && key.may_create_buckets)
    return refuse("a read-only key cannot create buckets; give only one of the two flags");
  // A key that the gateways cannot parse would keep them from starting.
  TRY_VOID(or_refuse(s3::parse_access_keys(s3::format_access_keys({&key, 1}))));
  return Void{};
}

}  // namespace

Outcome<Change> apply_command(ClusterState& state, const SwitchS3& command) {
  TRY_VOID(state.get(command.volume));
  S3Gateway gateway = state.settings.s3_gateway_of(command.volume);
  if (!command.is_on) {
    if (!gateway.is_enabled())
      return refuse(fmt::format("S3 is not enabled on volume {}", command.volume));
    gateway.port = 0;
    return store_s3_gateway(state, command.volume, std::move(gateway));
  }
  if (gateway.is_enabled() && (command.port == 0 || command.port == gateway.port))
    return refuse(fmt::format("S3 is already enabled on volume {}, on port {}", command.volume,
                              gateway.port));
  gateway.port = command.port == 0 ? s3::default_port : command.port;
  for (const auto& [volume, other] : state.settings.s3_gateways)
    if (other.port == gateway.port && state.find(volume) != nullptr)
      return refuse(
          fmt::format("volume {} already uses port {} for S3; choose another port with 'gluster "
                      "volume s3 {} enable port PORT'",
                      volume, gateway.port, command.volume));
  return store_s3_gateway(state, command.volume, std::move(gateway));
}

Outcome<Change> apply_command(ClusterState& state, const AddS3Key& command) {
  TRY_VOID(state.get(command.volume));
  TRY_VOID(check_access_key(command.key));
  S3Gateway gateway = state.settings.s3_gateway_of(command.volume);
  if (std::ranges::count(gateway.keys, command.key.name, &s3::AccessKey::name) > 0)
    return refuse(
        fmt::format("volume {} already has a key named {}; choose another name, or "
                    "remove that key first",
                    command.volume, command.key.name));
  if (std::ranges::count(gateway.keys, command.key.id, &s3::AccessKey::id) > 0)
    return refuse(fmt::format(
        "another key has this access key; see 'gluster volume s3 {} key list'", command.volume));
  if (gateway.keys.size() >= S3Gateway::keys_max)
    return refuse(fmt::format("a volume can have at most {} keys; remove one that is unused",
                              S3Gateway::keys_max));
  gateway.keys.push_back(command.key);
  return store_s3_gateway(state, command.volume, std::move(gateway));
}

Outcome<Change> apply_command(ClusterState& state, const RemoveS3Key& command) {
  TRY_VOID(state.get(command.volume));
  S3Gateway gateway = state.settings.s3_gateway_of(command.volume);
  const auto has_name = [&](const s3::AccessKey& key) { return key.name == command.name; };
  if (std::erase_if(gateway.keys, has_name) == 0)
    return refuse(
        fmt::format("volume {0} has no key named {1}; see 'gluster volume s3 {0} key list'",
                    command.volume, command.name));
  return store_s3_gateway(state, command.volume, std::move(gateway));
}

}  // namespace ashlar::glusterd
