// The options of a graph that limit what survives the end of a client.
#pragma once

#include <algorithm>
#include <string_view>

#include "core/graph.h"

namespace ashlar::fuse {

inline bool is_option_on(const GraphSpec& spec, std::string_view type, std::string_view option) {
  return std::ranges::any_of(spec, [&](const XlatorSpec& one) {
    const auto set = one.options.find(option);
    return one.type == type && set != one.options.end() &&
           option_text::parse_bool(set->second).value_or(false);
  });
}

/// Whether the graph acknowledges changes that no open file could report as lost.
inline bool may_lose_closed_files(const GraphSpec& spec) {
  const auto logs_changes = [](const XlatorSpec& one) {
    const auto mode = one.options.find("mode");
    return one.type == "performance/delegations" && mode != one.options.end() &&
           mode->second == "write";
  };
  return std::ranges::any_of(spec, logs_changes) ||
         is_option_on(spec, "performance/write-behind", "flush-behind");
}

/// Whether a lock that the bricks have released must not be acquired again.
inline bool has_strict_locks(const GraphSpec& spec) {
  return is_option_on(spec, "protocol/client", "strict-locks");
}

}  // namespace ashlar::fuse
