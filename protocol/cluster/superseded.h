// Tells a graph that the volume's bricks have changed. See docs/internals/generations.md.
#pragma once

#include <string_view>

#include "core/keys.h"

namespace ashlar::generation {

/// The option of performance/write-behind that the owner of a graph sets before it replaces it.
inline constexpr std::string_view is_superseded_option = "ashlar.is-superseded";
/// The option of protocol/client that it sets after a failed switch, for each brick that has left.
inline constexpr std::string_view has_left_option = "ashlar.has-left";

/// In the reply to a RENEW: the number under which the brick keeps the sender's delegations. In a
/// RENEW: the sender is that holder's next graph, whose fops need not wait for those delegations.
inline constexpr KeyName holder_key{"ashlar.delegation.holder"};

}  // namespace ashlar::generation
