// Describes the place of a brick, from a volume's definition and from a client's graph.
#include "volfiles/brick_place.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>

#include "volfiles/graph_builder.h"

namespace ashlar {
namespace {

/// Collects the steps from a brick to the top of a graph. The names of translators matter, because
/// they are lock domains and the contents of linkto files. Positions count from 0.
class PlaceText {
 public:
  explicit PlaceText(std::string leaf) : top_(std::move(leaf)) {}

  void replicate(const std::string& name, std::size_t position, std::string_view pending,
                 bool has_arbiter, bool has_thin_arbiter) {
    steps_.push_back(
        fmt::format("subvolume {} of cluster/replicate {} with afr-pending-xattr {}{}{}",
                    position + 1, name, pending, has_arbiter ? " and arbiter-count 1" : "",
                    has_thin_arbiter ? " and thin-arbiter" : ""));
    top_ = name;
  }
  void disperse(const std::string& name, std::size_t position, std::size_t count,
                std::string_view redundancy) {
    steps_.push_back(fmt::format("subvolume {} of {} of cluster/disperse {} with redundancy {}",
                                 position + 1, count, name, redundancy));
    top_ = name;
  }
  void stripe(const std::string& name, std::size_t position, std::size_t count) {
    steps_.push_back(
        fmt::format("subvolume {} of {} of cluster/stripe {}", position + 1, count, name));
    top_ = name;
  }
  /// With one subvolume, a client may leave distribute out.
  void distribute(std::size_t position, std::size_t count) {
    if (count > 1)
      steps_.push_back(
          fmt::format("{} as subvolume {} of {} of cluster/distribute", top_, position + 1, count));
  }
  void shard(const std::string& name) { steps_.push_back("below features/shard " + name); }

  std::string text() const {
    return steps_.empty() ? "the only brick" : fmt::format("{}", fmt::join(steps_, "; "));
  }

 private:
  std::string top_;
  std::vector<std::string> steps_;
};

void add_place_step(PlaceText& place, const XlatorSpec& parent, const std::string& child) {
  const auto option = [&](const char* key, const std::string& otherwise) {
    const auto found = parent.options.find(key);
    return found != parent.options.end() ? found->second : otherwise;
  };
  const std::vector<std::string>& children = parent.children;
  const auto position =
      static_cast<std::size_t>(std::ranges::find(children, child) - children.begin());
  if (parent.type == "cluster/replicate" || parent.type == "cluster/afr")
    place.replicate(parent.name, position,
                    option("afr-pending-xattr", fmt::format("{}", fmt::join(children, ","))),
                    option("arbiter-count", "0") != "0", parent.options.contains("thin-arbiter"));
  else if (parent.type == "cluster/disperse" || parent.type == "cluster/ec")
    place.disperse(parent.name, position, children.size(), option("redundancy", "0"));
  else if (parent.type == "cluster/stripe")
    place.stripe(parent.name, position, children.size());
  else if (parent.type.starts_with("cluster/"))
    place.distribute(position, children.size());
  else if (parent.type == "features/shard")
    place.shard(parent.name);
}

}  // namespace

/// Generating the client's graph for each brick would take too long in a large volume.
std::string place_of(const Volume& volume, const Brick& brick) {
  const std::vector<std::span<const Brick>> sets = brick_sets(volume);
  const Geometry geometry = geometry_of(volume, brick);
  const auto named = [&](std::string_view kind, std::size_t number) {
    return fmt::format("{}-{}-{}", volume.subvolume_prefix(), kind, number);
  };
  PlaceText place(leaf_name(volume, brick));
  std::size_t index = 0;
  for (std::size_t of_same_type = 0; index < sets.size(); ++index) {
    const std::span<const Brick> set = sets[index];
    const auto position =
        static_cast<std::size_t>(std::ranges::find(set, brick.id, &Brick::id) - set.begin());
    if (position == set.size()) {
      if (geometry_of(volume, set.front()).type == geometry.type) ++of_same_type;
      continue;
    }
    if (geometry.type == VolumeType::replicate)
      place.replicate(named("replicate", of_same_type), position, pending_names(volume, set),
                      geometry.arbiter != 0, !volume.thin_arbiters.empty());
    if (geometry.type == VolumeType::disperse)
      place.disperse(named("disperse", of_same_type), position, set.size(),
                     std::to_string(geometry.redundancy));
    break;
  }
  const std::size_t width = std::max(volume.stripe, 1U);
  if (width > 1) place.stripe(named("stripe", index / width), index % width, width);
  place.distribute(index / width, sets.size() / width);
  if (GraphBuilder(volume, GraphSide::client).is_on("features.shard"))
    place.shard(volume.name + "-shard");
  return place.text();
}

void add_places(GraphSpec& spec) {
  // performance/delegations is a second parent of the bricks, and comes later.
  std::map<std::string_view, const XlatorSpec*> parents;
  for (const XlatorSpec& one : spec)
    for (const std::string& child : one.children) parents.emplace(child, &one);
  for (XlatorSpec& leaf : spec) {
    if (leaf.type != "protocol/client") continue;
    PlaceText place(leaf.name);
    for (const XlatorSpec* at = &leaf; parents.contains(at->name); at = parents.at(at->name))
      add_place_step(place, *parents.at(at->name), at->name);
    leaf.options["ashlar.place"] = place.text();
  }
}

}  // namespace ashlar
