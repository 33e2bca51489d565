// Checks on the bricks of a new or expanded volume: names, placement and overlap.
#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>

#include "glusterd/state/apply.h"

namespace ashlar::glusterd {
namespace {

// `node_names` lists the reachable hosts. Any other host is a disconnected peer or no peer at all.
Outcome<Void> check_host(const ClusterState& state, const std::vector<std::string>& node_names,
                         const Brick& brick) {
  if (std::ranges::find(node_names, brick.host) != node_names.end()) return Void{};
  constexpr std::uint32_t in_cluster = 3;
  for (const Peer& peer : state.peers) {
    if (std::ranges::find(peer.hostnames, brick.host) == peer.hostnames.end()) continue;
    if (peer.state == in_cluster) return refuse(fmt::format("Host {} not connected", brick.host));
  }
  return refuse(fmt::format("Host {} is not in 'Peer in Cluster' state", brick.host));
}

/// The directories of all bricks, the new ones included, by node.
using BrickPlaces = std::map<Gfid, std::multiset<std::string>>;

const std::string& place_of(const Brick& brick) {
  return brick.real_path.empty() ? brick.path : brick.real_path;
}

/// Refuses a brick whose directory is, contains or is inside that of another brick on its node.
Outcome<Void> check_free(const std::multiset<std::string>& places, const Brick& brick) {
  const std::string& path = place_of(brick);
  const auto below = places.lower_bound(path + '/');
  bool is_taken =
      places.count(path) > 1 || (below != places.end() && below->starts_with(path + '/'));
  for (std::size_t i = 0; i < path.size(); ++i)
    is_taken = is_taken || (path[i] == '/' && places.contains(path.substr(0, i)));
  if (!is_taken) return Void{};
  return refuse(
      fmt::format("Brick: {} not available. Brick may be containing or be contained by an existing "
                  "brick.",
                  brick_name(brick)));
}

}  // namespace

Outcome<Void> check_lengths(const Volume& volume, const std::vector<Brick>& bricks) {
  constexpr std::size_t name_bytes_max = 255;
  constexpr std::size_t volume_bytes_max =
      name_bytes_max - std::string_view("trusted-.tcp-gfproxy-fuse.vol.tmp").size();
  constexpr std::size_t extra_bytes = std::string_view("...vol.tmp").size();
  for (const Brick& brick : bricks) {
    const std::size_t file =
        volume.name.size() + brick.host.size() + brick.path.size() + extra_bytes;
    if (file > name_bytes_max || volume.name.size() > volume_bytes_max) {
      return refuse(fmt::format("brick path {} is too long.", brick_name(brick)));
    }
  }
  return Void{};
}

Outcome<Void> check_spelling(const std::vector<Brick>& bricks) {
  for (const Brick& brick : bricks) {
    if (!brick.host.empty() && brick.path.starts_with('/') && brick.path.size() > 1) continue;
    return refuse(fmt::format("Wrong brick type: {}, use <HOSTNAME>:<export-dir-abs-path>",
                              brick_name(brick)));
  }
  return Void{};
}

Outcome<Void> check_order(const Volume& volume, std::size_t group,
                          const std::vector<Brick>& bricks) {
  if (volume.type == VolumeType::distribute) return Void{};
  for (std::size_t i = 0; i < bricks.size(); ++i) {
    for (std::size_t j = i + 1; j < bricks.size() && j / group == i / group; ++j) {
      if (bricks[i].host != bricks[j].host) continue;
      return refuse(fmt::format(
          "Multiple bricks of a {} volume are present on the same server. This setup is not "
          "optimal. Bricks should be on different nodes to have best fault tolerant configuration. "
          "Use 'force' at the end of the command if you want to override this behavior. ",
          volume.type == VolumeType::replicate ? "replicate" : "disperse"));
    }
  }
  return Void{};
}

Outcome<Void> check_places(const ClusterState& state, const std::vector<std::string>& node_names,
                           const std::vector<Brick>& bricks) {
  BrickPlaces places;
  for (const auto& [name, record] : state.volumes)
    for (const Brick& brick : record.volume.bricks) places[brick.node].insert(place_of(brick));
  for (const Brick& brick : bricks) places[brick.node].insert(place_of(brick));
  for (const Brick& brick : bricks) {
    TRY_VOID(check_host(state, node_names, brick));
    TRY_VOID(check_free(places[brick.node], brick));
  }
  return Void{};
}

Outcome<VolumeRecord*> get_mutable(ClusterState& state, const std::string& name) {
  const auto found = state.volumes.find(name);
  if (found == state.volumes.end()) return refuse(fmt::format("Volume {} does not exist", name));
  return &found->second;
}

}  // namespace ashlar::glusterd
