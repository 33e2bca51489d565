// Tells a graph that the volume's bricks have changed. See docs/internals/generations.md.
#pragma once

#include <string_view>

#include "core/call.h"
#include "protocol/fops/credential_flags.h"

namespace ashlar::generation {

/// The option of performance/write-behind that the owner of a graph sets before it replaces it.
inline constexpr std::string_view is_superseded_option = "ashlar.is-superseded";
/// The option of protocol/client that it sets after a failed switch, for each brick that has left.
inline constexpr std::string_view has_left_option = "ashlar.has-left";

/// The call for a lookup that confirms damage before its repair. To an outdated graph, the range of
/// a new brick or a linkto file that points there looks like damage, so it fails the lookup.
/// Only a creation goes on, because the file's data would otherwise be lost.
inline Call before_repair(Call call) {
  call.time_flags &= ~repeats_change_flag;
  return call;
}

/// The call with which a cluster translator examines its bricks, as root, on behalf of `caller`.
inline Call own_call_for(const Call& caller) {
  return {.pid = caller.pid, .time_flags = caller.time_flags & repeat_flags};
}

}  // namespace ashlar::generation
