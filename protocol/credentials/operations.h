// The operations of the CLI protocol for credentials. See docs/internals/cli-protocol.md.
#pragma once

#include <string_view>

namespace ashlar::cli_protocol::op {

inline constexpr std::string_view pool_secure = "pool-secure";
inline constexpr std::string_view pool_secure_off = "pool-secure-off";
inline constexpr std::string_view pool_secure_status = "pool-secure-status";
inline constexpr std::string_view node_admission = "node-admission";
inline constexpr std::string_view volume_authorize = "volume-authorize";
inline constexpr std::string_view volume_revoke = "volume-revoke";
inline constexpr std::string_view volume_grants = "volume-grants";

}  // namespace ashlar::cli_protocol::op
