// Tells a graph that the volume's bricks have changed. See docs/internals/generations.md.
#pragma once

#include <cstdint>
#include <string_view>

#include "core/call.h"

namespace ashlar::generation {

/// The option of performance/write-behind that the owner of a graph sets before it replaces it.
inline constexpr std::string_view is_superseded_option = "ashlar.is-superseded";
/// The option of protocol/client that it sets after a failed switch, for each brick that has left.
inline constexpr std::string_view has_left_option = "ashlar.has-left";

/// In Call::time_flags: the caller repeats a change that it has acknowledged, and an outdated graph
/// answers its lookups. Such a lookup can miss a file that has migrated to a new brick.
inline constexpr std::uint32_t repeats_change_flag = 1U << 30;

/// The call with which a cluster translator examines its bricks, as root, on behalf of `caller`.
inline Call own_call_for(const Call& caller) {
  return {.pid = caller.pid, .time_flags = caller.time_flags & repeats_change_flag};
}

}  // namespace ashlar::generation
