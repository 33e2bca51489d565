// A client tells both bricks of a set whether it reaches the thin arbiter, so that glusterd can
// find the clients that need both bricks. See docs/internals/protocol-extensions.md.
#pragma once

#include <cstdint>
#include <string_view>

#include "core/keys.h"

namespace ashlar::thin_arbiter_report {

inline constexpr std::uint32_t ipc = 0x41544101;
/// 1 if the client is connected to the thin arbiter, and otherwise 0.
inline constexpr KeyName is_reached{"ashlar.thin-arbiter.reached"};
/// After a 0, the brick lists a call with this name among the client's calls in progress.
inline constexpr std::string_view connecting_call = "CONNECT-THIN-ARBITER";

}  // namespace ashlar::thin_arbiter_report
