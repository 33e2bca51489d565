// Tells write-behind that the volume's bricks have changed. See docs/internals/generations.md.
#pragma once

#include <string_view>

namespace ashlar::generation {

/// The option of performance/write-behind that the owner of a graph sets before it replaces it.
inline constexpr std::string_view is_superseded_option = "ashlar.is-superseded";

}  // namespace ashlar::generation
