// The translator that connects a replica set with its thin arbiter in a client's graph.
#pragma once

#include <string>
#include <string_view>

namespace ashlar::thin_arbiter_link {

inline constexpr std::string_view type = "cluster/thin-arbiter-link";
inline constexpr std::string_view suffix = "-thin-arbiter";

/// The name of the link of the translator `set`.
inline std::string name_for(std::string_view set) { return std::string(set).append(suffix); }

}  // namespace ashlar::thin_arbiter_link
