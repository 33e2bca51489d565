// Relates the bricks of a snapshot's record to the bricks that volumes have now.
#include "glusterd/state/snapshot_bricks.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstddef>
#include <iterator>

namespace ashlar::glusterd {
namespace {

bool is_same_directory(const Brick& a, const Brick& b) {
  return a.node == b.node && brick_name(a) == brick_name(b);
}

}  // namespace

std::span<const Brick> set_containing(const Volume& volume, const Brick& brick) {
  for (const std::span<const Brick> set : brick_sets(volume))
    if (std::ranges::any_of(set, [&](const Brick& one) { return is_same_directory(one, brick); }))
      return set;
  return {};
}

// The rule for replicas is the default quorum, with which snapshots are served.
bool are_enough_bricks(const Volume& volume, std::span<const Brick> set,
                       const BrickFilter& is_present) {
  const auto count = static_cast<std::size_t>(std::ranges::count_if(set, is_present));
  if (count == 0) return false;
  const Geometry geometry = geometry_of(volume, set.front());
  if (geometry.type == VolumeType::disperse) return count >= geometry.data_bricks();
  return set.size() <= 2 || 2 * count > set.size() ||
         (2 * count == set.size() && is_present(set.front()));
}

const Brick* indispensable_brick(const Volume& volume, const BrickFilter& is_present) {
  for (const std::span<const Brick> set : brick_sets(volume))
    if (!are_enough_bricks(volume, set, is_present))
      return &*std::ranges::find_if_not(set, is_present);
  return nullptr;
}

bool has_captured(const Snapshot& snapshot, const Brick& brick) {
  return !snapshot.missing_bricks.contains(brick_name(brick)) &&
         std::ranges::any_of(snapshot.origin.bricks, [&](const Brick& one) {
           return one.id == brick.id && is_same_directory(one, brick);
         });
}

std::vector<Brick> capturing_bricks(const Snapshot& snapshot) {
  std::vector<Brick> bricks = snapshot.origin.bricks;
  std::erase_if(
      bricks, [&](const Brick& one) { return snapshot.missing_bricks.contains(brick_name(one)); });
  return bricks;
}

std::vector<Brick> involved_bricks(const Snapshot& snapshot) {
  std::vector<Brick> bricks = snapshot.new_bricks;
  std::ranges::copy_if(snapshot.origin.bricks, std::back_inserter(bricks), [&](const Brick& one) {
    return std::ranges::count(snapshot.new_bricks, brick_name(one), brick_name) == 0;
  });
  return bricks;
}

std::vector<std::string> clones_inside(const ClusterState& state,
                                       const std::vector<Brick>& bricks) {
  const Volume outer{.name = "", .bricks = bricks};
  std::vector<std::string> names;
  for (const auto& [name, record] : state.volumes)
    if (is_stored_in(record.volume, outer)) names.push_back(name);
  return names;
}

std::string stored_copies_warning(const ClusterState& state, const std::vector<Brick>& bricks) {
  std::vector<std::string> sentences;
  for (const Brick& brick : bricks) {
    if (const std::vector<std::string> clones = clones_inside(state, {brick}); !clones.empty())
      sentences.push_back(
          fmt::format("{} contains a brick of the clone {} in .glusterfs/clones. Move that brick "
                      "or delete the clone before you erase the directory",
                      brick_name(brick), fmt::join(clones, " and of the clone ")));
    const auto count = std::ranges::count_if(state.snapshot_catalog.of(""), [&](const auto* one) {
      return std::ranges::any_of(capturing_bricks(*one),
                                 [&](const Brick& own) { return is_same_directory(own, brick); });
    });
    if (count > 0)
      sentences.push_back(
          fmt::format("If you erase {}, {} snapshot(s) lose their copy in .glusterfs/snaps, which "
                      "is not rebuilt elsewhere",
                      brick_name(brick), count));
    for (const Snapshot* one : state.snapshot_catalog.of("")) {
      const auto is_other_stale = [&](const Brick& other) {
        return !is_same_directory(other, brick) && one->stale_bricks.contains(brick_name(other));
      };
      if (std::ranges::any_of(set_containing(one->origin, brick), is_other_stale))
        sentences.push_back(fmt::format(
            "Snapshot {} was taken before heal had ended, and may need its copy on {}; activate "
            "it, so that self-heal completes its other copies",
            one->name, brick_name(brick)));
    }
  }
  return fmt::format("{}", fmt::join(sentences, ". "));
}

}  // namespace ashlar::glusterd
