// Compares the recent changes of paused bricks, and has them catch up with each other.
#include "glusterd/snapshots/alignment.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <iterator>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "core/text/text_parts.h"
#include "glusterd/state/json_text.h"
#include "glusterd/state/snapshot_bricks.h"
#include "protocol/snapshot.h"

namespace ashlar::glusterd {
namespace {

/// The time within which a change is expected to reach all bricks of its set.
constexpr Nanos change_skew_max = std::chrono::milliseconds(100);

std::vector<std::string> sorted_change_ids(const nlohmann::json& reply, const char* field) {
  std::vector<std::string> ids = split_at<std::string>(text_in(reply, field), ' ');
  std::ranges::sort(ids);
  return ids;
}

/// For each brick that lacks late changes of other bricks of its set, the ids of these.
/// replies  to `pause`, by brick
std::map<std::string, std::string> changes_owed(
    const Volume& volume, const std::map<std::string, nlohmann::json>& replies) {
  std::map<std::string, std::string> owed;
  for (const std::span<const Brick> set : brick_sets(volume)) {
    if (geometry_of(volume, set.front()).type != VolumeType::disperse) continue;
    std::vector<std::string> late;
    for (const Brick& brick : set) {
      if (!replies.contains(brick_name(brick))) continue;
      std::vector<std::string> both;
      std::ranges::set_union(late, sorted_change_ids(replies.at(brick_name(brick)), "late_changes"),
                             std::back_inserter(both));
      late = std::move(both);
    }
    for (const Brick& brick : set) {
      if (!replies.contains(brick_name(brick))) continue;
      std::vector<std::string> lacking;
      std::ranges::set_difference(late, sorted_change_ids(replies.at(brick_name(brick)), "changes"),
                                  std::back_inserter(lacking));
      if (!lacking.empty()) owed[brick_name(brick)] = fmt::format("{}", fmt::join(lacking, " "));
    }
  }
  return owed;
}

Outcome<Void> watch_changes(SnapshotNodes& nodes, const Snapshot& capture) {
  for (int round = 0; round < 2; ++round) {
    TRY_VOID(nodes.send(capture, capture::requests::watch));
    this_fiber::sleep_for(change_skew_max);
  }
  return Void{};
}

/// Lets the changes of names that have begun on any brick end, and no others begin.
Outcome<Void> finish_name_changes(SnapshotNodes& nodes, const Snapshot& capture) {
  const auto held = nodes.send(capture, capture::requests::hold_names);
  if (!held) {
    // A brick of an earlier release refuses both requests. Any other failure recurs at the pause.
    (void)nodes.send(capture, capture::requests::release_names);
    return Void{};
  }
  const std::vector<Brick> bricks = capturing_bricks(capture);
  std::map<std::string, std::string> begun;
  for (std::size_t i = 0; i < bricks.size(); ++i)
    if (const std::string ids = text_in((*held)[i], "changes"); !ids.empty())
      for (const Brick& member : set_containing(capture.origin, bricks[i]))
        begun[brick_name(member)] += ids + ' ';
  // In the first round, a brick can reply before an admitted change has arrived there.
  for (int round = 0; round < 2 && !begun.empty(); ++round)
    TRY_VOID(nodes.send(capture, capture::requests::finish_names, begun));
  return Void{};
}

Outcome<Void> pause_and_catch_up(SnapshotNodes& nodes, const Snapshot& capture) {
  const std::vector<Brick> bricks = capturing_bricks(capture);
  TRY(std::vector<nlohmann::json> paused, nodes.send(capture, capture::requests::pause));
  std::map<std::string, nlohmann::json> replies;
  for (std::size_t i = 0; i < bricks.size(); ++i)
    replies[brick_name(bricks[i])] = std::move(paused[i]);
  const std::map<std::string, std::string> owed = changes_owed(capture.origin, replies);
  if (owed.empty()) return Void{};
  TRY(const std::vector<nlohmann::json> caught_up,
      nodes.send(capture, capture::requests::catch_up, owed));
  const auto takes_part = [&](const Brick& brick) { return has_captured(capture, brick); };
  // A brick that waits for heal misses changes. Only a complete set can make up for that.
  for (std::size_t i = 0; i < bricks.size(); ++i)
    if (number_in(caught_up[i], "changes_owed") > 0 &&
        !std::ranges::all_of(set_containing(capture.origin, bricks[i]), takes_part))
      return refuse(fmt::format("brick {} lags behind its set, in which a brick is down; try again",
                                brick_name(bricks[i])));
  return Void{};
}

}  // namespace

Outcome<Void> pause_aligned(SnapshotNodes& nodes, const Snapshot& capture) {
  bool is_watched = false;
  // No client writes to the source of a clone.
  if (has_type(capture.origin, VolumeType::disperse) && !capture.is_clone()) {
    // A brick of an earlier release refuses the request. With all bricks, heal needs no alignment.
    Outcome<Void> watched = watch_changes(nodes, capture);
    if (!watched && !capture.missing_bricks.empty()) return watched;
    is_watched = watched.has_value();
  }
  if (!capture.is_clone()) TRY_VOID(finish_name_changes(nodes, capture));
  if (is_watched) return pause_and_catch_up(nodes, capture);
  TRY_VOID(nodes.send(capture, capture::requests::pause));
  return Void{};
}

}  // namespace ashlar::glusterd
