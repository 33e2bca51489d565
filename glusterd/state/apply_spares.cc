// State transitions of spare bricks.
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <iterator>
#include <string>
#include <vector>

#include "glusterd/state/apply.h"
#include "volfiles/option_value.h"

namespace ashlar::glusterd {
namespace {

bool directories_overlap(const Brick& a, const Brick& b) {
  if (a.node != b.node) return false;
  const auto directory = [](const Brick& brick) {
    return (brick.real_path.empty() ? brick.path : brick.real_path) + '/';
  };
  return directory(a).starts_with(directory(b)) || directory(b).starts_with(directory(a));
}

bool overlaps_any(const Brick& brick, const std::vector<Brick>& others) {
  return std::ranges::any_of(others,
                             [&](const Brick& other) { return directories_overlap(brick, other); });
}

}  // namespace

Outcome<Brick> find_spare(const ClusterState& state, const std::string& volume,
                          const std::string& name) {
  const std::vector<Brick> spares = state.settings.spares_of(volume);
  const auto found = std::ranges::find(spares, name, brick_name);
  if (found != spares.end()) return *found;
  return refuse(fmt::format("{0} is not a spare of volume {1}; see 'gluster volume spare {1} list'",
                            name, volume));
}

std::chrono::seconds spare_after(const Volume& volume) {
  const auto set = volume.options.find("cluster.spare-after");
  if (set == volume.options.end()) return {};
  return std::chrono::seconds(static_cast<std::int64_t>(parse_time_s(set->second).value_or(0)));
}

bool drop_used_spares(ClusterState& state) {
  const auto is_used = [&](const Brick& spare) {
    return std::ranges::any_of(state.volumes, [&](const auto& entry) {
      return overlaps_any(spare, entry.second.volume.bricks);
    });
  };
  bool is_changed = false;
  auto& spares = state.settings.spares;
  for (auto at = spares.begin(); at != spares.end();) {
    if (std::erase_if(at->second, is_used) > 0) is_changed = true;
    const bool is_obsolete = at->second.empty() || state.find(at->first) == nullptr;
    is_changed = is_changed || is_obsolete;
    at = is_obsolete ? spares.erase(at) : std::next(at);
  }
  return is_changed;
}

Outcome<Change> apply_command(ClusterState& state, const AddSpare& command) {
  TRY(const VolumeRecord* record, state.get(command.volume));
  TRY_VOID(check_spelling({command.brick}));
  TRY_VOID(check_lengths(record->volume, {command.brick}));
  TRY_VOID(check_places(state, command.node_names, {command.brick}));
  for (const auto& [volume, spares] : state.settings.spares)
    if (overlaps_any(command.brick, spares))
      return refuse(fmt::format("{} is, contains or is inside a spare of volume {}",
                                brick_name(command.brick), volume));
  state.settings.spares[command.volume].push_back(command.brick);
  return Change{.settings = true};
}

Outcome<Change> apply_command(ClusterState& state, const RemoveSpare& command) {
  TRY_VOID(state.get(command.volume));
  TRY_VOID(find_spare(state, command.volume, command.brick));
  std::erase_if(state.settings.spares[command.volume],
                [&](const Brick& spare) { return brick_name(spare) == command.brick; });
  return Change{.settings = true};
}

// ClusterState::apply drops the spare afterwards, because it has become a brick.
Outcome<Change> apply_command(ClusterState& state, const UseSpare& command) {
  const ReplaceBrick& replace = command.replace;
  TRY(const VolumeRecord* record, state.get(replace.volume));
  if (record->volume.version != command.volume_version)
    return refuse(fmt::format("volume {} has changed meanwhile", replace.volume));
  TRY_VOID(find_spare(state, replace.volume, brick_name(replace.target)));
  const Brick* source = find_brick(record->volume, replace.source);
  if (source != nullptr && state.settings.of_node(source->node).catch_ups != command.catch_ups)
    return refuse(fmt::format("{} has returned meanwhile", source->host));
  for (const Brick* brick : {source, &replace.target})
    if (brick != nullptr && state.settings.of_node(brick->node).is_in_maintenance)
      return refuse(fmt::format("{} is in maintenance", brick->host));
  return apply_command(state, replace);
}

}  // namespace ashlar::glusterd
