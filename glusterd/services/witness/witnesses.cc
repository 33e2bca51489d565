// Lists the nodes that can be the witness of a set, and admits its bricks to this node's witness.
#include "glusterd/services/witness/witnesses.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <ranges>
#include <vector>

#include "protocol/cluster/lead.h"
#include "rpc/tls/tls.h"
#include "volfiles/has_lead.h"

namespace ashlar::glusterd {
namespace {

/// The bricks try the nodes in turn, so a longer list would delay the choice.
constexpr std::size_t third_nodes_max = 3;

/// All sets of two servers prefer the same one, so that it can serve the whole volume alone.
const Brick& preferred_brick(const Volume& volume, std::span<const Brick> set) {
  return set.back().node == volume.bricks.front().node ? set.back() : set.front();
}

/// Both bricks get the same list, because it does not depend on the node that makes it.
std::string witnesses_of(const ClusterState& state, const Volume& volume,
                         std::span<const Brick> set) {
  std::map<Gfid, std::string> third_nodes;
  for (const Peer& peer : state.peers)
    if (!peer.hostnames.empty() && !std::ranges::contains(set, peer.uuid, &Brick::node))
      third_nodes.emplace(peer.uuid, peer.hostnames.front());
  std::vector<std::string> entries;
  for (const auto& [node, host] : third_nodes | std::views::take(third_nodes_max))
    entries.push_back(node.text() + '=' + host);
  const Brick& last = preferred_brick(volume, set);
  entries.push_back(last.node.text() + '=' + last.host);
  return fmt::format("{}", fmt::join(entries, ","));
}

}  // namespace

void add_witnesses(Volfile& volfile, const ClusterState& state, const std::string& volume) {
  const VolumeRecord* record = state.find(volume);
  for (VolumeBlock& block : volfile.volumes) {
    const std::string* partner = block.option("ashlar.partner");
    if (record == nullptr || partner == nullptr) continue;
    for (const std::span<const Brick> set : brick_sets(record->volume))
      if (std::ranges::contains(set, *partner, brick_name))
        return block.set("ashlar.witnesses", witnesses_of(state, record->volume, set));
  }
}

const Brick* brick_beside_only_witness(const Volume& volume, std::span<const Brick> set,
                                       std::size_t nodes) {
  const bool has_two_servers = nodes == 2 && set.front().node != set.back().node;
  return has_two_servers && has_lead(volume, geometry_of(volume, set.front()))
             ? &preferred_brick(volume, set)
             : nullptr;
}

std::string note_on_witness(const ClusterState& state, const Volume& volume) {
  for (const std::span<const Brick> set : brick_sets(volume))
    if (const Brick* brick = brick_beside_only_witness(volume, set, state.peers.size() + 1))
      return lead::limit_of_two_nodes(volume.name, brick->host);
  return "";
}

Result<std::string> admit_to_witness(const ClusterState& state,
                                     const msg::WitnessRequest& request) {
  if (request.node != state.node.text()) return fail(Errno::nxio);
  for (const auto& [name, record] : state.volumes) {
    const std::string& password = record.volume.password;
    if (record.volume.username == request.username && !password.empty() &&
        is_same_secret(password, request.password))
      return record.volume.id.text();
  }
  return fail(Errno::acces);
}

}  // namespace ashlar::glusterd
