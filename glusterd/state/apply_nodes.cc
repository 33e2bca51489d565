// State transitions of the settings of single nodes.
#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <string>

#include "glusterd/state/apply.h"

namespace ashlar::glusterd {
namespace {

bool is_valid_label(const std::string& value) {
  constexpr std::size_t bytes_max = 64;
  return value.size() <= bytes_max && std::ranges::all_of(value, [](char c) {
           return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
                  c == '-' || c == '_' || c == '.';
         });
}

}  // namespace

Outcome<Change> apply_command(ClusterState& state, const LabelNode& command) {
  NodeSettings node = state.settings.of_node(command.node);
  for (const auto& [key, value] : command.labels) {
    if (key != "rack" && key != "zone")
      return refuse(fmt::format("there is no label '{}'; give rack=NAME or zone=NAME", key));
    if (!is_valid_label(value))
      return refuse(fmt::format(
          "the name of a {} may have up to 64 letters, digits, dots, hyphens and underscores",
          key));
    (key == "rack" ? node.rack : node.zone) = value;
  }
  state.settings.nodes[command.node.text()] = node;
  return Change{.settings = true};
}

Outcome<Change> apply_command(ClusterState& state, const SetMaintenance& command) {
  state.settings.nodes[command.node.text()].is_in_maintenance = command.is_on;
  return Change{.settings = true};
}

Outcome<Change> apply_command(ClusterState& state, const CatchUp& command) {
  ++state.settings.nodes[command.node.text()].catch_ups;
  return Change{.settings = true};
}

Outcome<Change> apply_command(ClusterState& state, const ForgetNode& command) {
  state.settings.nodes.erase(command.node.text());
  for (auto& [volume, spares] : state.settings.spares)
    std::erase_if(spares, [&](const Brick& spare) { return spare.node == command.node; });
  return Change{.settings = true};
}

}  // namespace ashlar::glusterd
