// The operations of the CLI protocol for the console, for mutes, and for stopping or renaming a
// node. See docs/internals/cli-protocol.md.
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
inline constexpr std::string_view peer_ok_to_stop = "peer-ok-to-stop";
inline constexpr std::string_view peer_rename = "peer-rename";

}  // namespace ashlar::cli_protocol::op
