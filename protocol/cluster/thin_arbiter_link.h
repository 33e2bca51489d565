// The translator that connects a replica set with its thin arbiter in a client's graph.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "protocol/keys.h"

namespace ashlar::thin_arbiter_link {

inline constexpr std::string_view type = "cluster/thin-arbiter-link";
inline constexpr std::string_view suffix = "-thin-arbiter";

/// The name of the link of the translator `set`.
inline std::string name_for(std::string_view set) { return std::string(set).append(suffix); }

}  // namespace ashlar::thin_arbiter_link

// A client tells both bricks of a set whether it reaches the thin arbiter, so that glusterd can
// find the clients that need both bricks. See docs/internals/protocol-extensions.md.
namespace ashlar::thin_arbiter_report {

inline constexpr std::uint32_t ipc = 0x41544101;
/// After a 0, the brick lists a call with this name among the client's calls in progress.
inline constexpr std::string_view connecting_call = "CONNECT-THIN-ARBITER";

}  // namespace ashlar::thin_arbiter_report
