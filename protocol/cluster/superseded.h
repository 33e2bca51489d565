// Tells a graph that the volume's bricks have changed. See docs/internals/generations.md.
#pragma once

#include <cstdint>
#include <string_view>

namespace ashlar::generation {

/// The option of performance/write-behind that the owner of a graph sets before it replaces it.
inline constexpr std::string_view is_superseded_option = "ashlar.is-superseded";
/// The option of protocol/client that it sets after a failed switch, for each brick that has left.
inline constexpr std::string_view has_left_option = "ashlar.has-left";

/// In Call::time_flags: the caller repeats an exclusive creation, and an outdated graph answers its
/// lookups. A wrong miss is harmless, because the brick checks the layout before it creates a name.
inline constexpr std::uint32_t repeats_creation_flag = 1U << 30;

}  // namespace ashlar::generation
