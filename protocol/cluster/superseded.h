// Tells a graph that the volume's bricks have changed. See docs/internals/generations.md.
#pragma once

#include <string_view>

namespace ashlar::generation {

/// The option of performance/write-behind that the owner of a graph sets before it replaces it.
inline constexpr std::string_view is_superseded_option = "ashlar.is-superseded";
/// The option of protocol/client that it sets after a failed switch, for each brick that has left.
inline constexpr std::string_view has_left_option = "ashlar.has-left";

}  // namespace ashlar::generation
