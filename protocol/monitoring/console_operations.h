// The operations of the CLI protocol for the console and for mutes. See
// docs/internals/cli-protocol.md.
#pragma once

#include <string_view>

namespace ashlar::cli_protocol::op {

inline constexpr std::string_view console_enable = "console-enable";
inline constexpr std::string_view console_disable = "console-disable";
inline constexpr std::string_view console_status = "console-status";
inline constexpr std::string_view console_node = "console-node";
inline constexpr std::string_view console_add_token = "console-add-token";
inline constexpr std::string_view console_remove_token = "console-remove-token";
inline constexpr std::string_view health_history = "health-history";
inline constexpr std::string_view health_mute = "health-mute";
inline constexpr std::string_view health_unmute = "health-unmute";

}  // namespace ashlar::cli_protocol::op
