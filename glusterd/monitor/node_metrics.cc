// Defines the Prometheus metrics and the conditions that /healthz reports.
#include "glusterd/monitor/node_metrics.h"

#include <fmt/format.h>

namespace ashlar::glusterd {
namespace {

// The samples of a family must be adjacent, so each family iterates over the bricks separately.
template <class Value>
void add_bricks(MetricsText& out, const NodeFacts& facts, Value value) {
  for (const BrickFacts& brick : facts.bricks)
    if (const std::optional<double> number = value(brick))
      out.sample({{"volume", brick.volume}, {"brick", brick.name}}, *number);
}

/// Returns an accessor for one disk value. It yields nothing for a disk that did not respond.
template <class Number>
auto of_disk(Number DiskFacts::* number) {
  return [number](const BrickFacts& brick) -> std::optional<double> {
    if (!brick.disk) return std::nullopt;
    return static_cast<double>((*brick.disk).*number);
  };
}

auto of_space(std::uint64_t FileSystemFacts::* number) {
  return [number](const BrickFacts& brick) -> std::optional<double> {
    if (!brick.disk) return std::nullopt;
    return static_cast<double>(brick.disk->space.*number);
  };
}

void add_node(MetricsText& out, const NodeFacts& facts) {
  out.family("ashlar_info", "gauge", "This node and its release.");
  out.sample({{"node", facts.uuid}, {"version", ASHLAR_VERSION}}, 1);
  out.family("ashlar_pool_majority", "gauge", "Whether the configuration can be changed.");
  out.sample(facts.has_majority);
  out.family("ashlar_peer_connected", "gauge", "Whether this node reaches the peer.");
  for (const PeerFacts& peer : facts.peers) out.sample({{"peer", peer.name}}, peer.is_connected);
}

void add_volumes(MetricsText& out, const NodeFacts& facts) {
  out.family("ashlar_volume_started", "gauge", "Whether the volume is started.");
  for (const VolumeFacts& volume : facts.volumes)
    out.sample({{"volume", volume.name}, {"type", volume.type}}, volume.is_started);
  out.family("ashlar_volume_bricks", "gauge", "Bricks of the volume, on all nodes.");
  for (const VolumeFacts& volume : facts.volumes)
    out.sample({{"volume", volume.name}}, static_cast<double>(volume.bricks));
  out.family("ashlar_self_heal_up", "gauge", "Whether the volume's self-heal daemon runs here.");
  for (const VolumeFacts& volume : facts.volumes)
    if (volume.is_self_heal_up) out.sample({{"volume", volume.name}}, *volume.is_self_heal_up);
}

void add_rebalances(MetricsText& out, const NodeFacts& facts) {
  const auto add = [&](std::string_view name, std::string_view help, auto number) {
    out.family(name, "gauge", help);
    for (const VolumeFacts& volume : facts.volumes)
      if (volume.rebalance)
        out.sample({{"volume", volume.name}}, static_cast<double>((*volume.rebalance).*number));
  };
  using Rebalance = VolumeFacts::Rebalance;
  add("ashlar_rebalance_running", "Whether files are being moved.", &Rebalance::is_running);
  add("ashlar_rebalance_files", "Files that the last task has moved.", &Rebalance::files);
  add("ashlar_rebalance_bytes", "Bytes that the last task has moved.", &Rebalance::bytes);
  add("ashlar_rebalance_failures", "Files that it could not move.", &Rebalance::failures);
}

void add_disks(MetricsText& out, const NodeFacts& facts) {
  const auto add = [&](std::string_view name, std::string_view help, auto value) {
    out.family(name, "gauge", help);
    add_bricks(out, facts, value);
  };
  add("ashlar_brick_up", "Whether the brick serves.",
      [](const BrickFacts& brick) { return std::optional<double>(brick.is_up); });
  add("ashlar_brick_disk_answers", "Whether the brick's disk answers within two seconds.",
      [](const BrickFacts& brick) { return std::optional<double>(brick.disk.has_value()); });
  add("ashlar_brick_size_bytes", "Size of the brick's file system.",
      of_space(&FileSystemFacts::bytes_total));
  add("ashlar_brick_free_bytes", "Free space of the brick's file system.",
      of_space(&FileSystemFacts::bytes_free));
  add("ashlar_brick_inodes", "Inodes of the brick's file system.",
      of_space(&FileSystemFacts::inodes_total));
  add("ashlar_brick_free_inodes", "Free inodes of the brick's file system.",
      of_space(&FileSystemFacts::inodes_free));
  add("ashlar_brick_heal_pending",
      "Files whose copies elsewhere are behind, or that are changing now; 100000 stands for more.",
      of_disk(&DiskFacts::heals_pending));
}

}  // namespace

void add_node_metrics(MetricsText& out, const NodeFacts& facts) {
  add_node(out, facts);
  add_volumes(out, facts);
  add_disks(out, facts);
  add_rebalances(out, facts);
}

std::string finish_metrics(MetricsText out, const NodeFacts& facts, UnusedSeries unused) {
  add_traffic_metrics(out, facts.bricks, unused);
  const bool is_complete = out.is_complete();
  return std::move(out).take() +
         fmt::format(
             "# HELP ashlar_metrics_complete Whether all of it had room.\n"
             "# TYPE ashlar_metrics_complete gauge\nashlar_metrics_complete {:d}\n",
             is_complete);
}

std::vector<std::string> problems_of(const NodeFacts& facts) {
  std::vector<std::string> problems;
  if (!facts.has_majority)
    problems.emplace_back("no majority of the pool can be reached: nothing can be changed");
  for (const BrickFacts& brick : facts.bricks) {
    if (brick.is_held)
      problems.push_back(
          fmt::format("brick {} of volume {} waits until more of the pool can be reached",
                      brick.name, brick.volume));
    else if (!brick.is_up)
      problems.push_back(
          fmt::format("brick {} of volume {} does not run", brick.name, brick.volume));
    if (!brick.disk)
      problems.push_back(fmt::format("the disk of brick {} does not answer", brick.name));
    if (brick.is_out_of_space || brick.is_out_of_inodes)
      problems.push_back(fmt::format("brick {} of volume {} is full", brick.name, brick.volume));
  }
  for (const VolumeFacts& volume : facts.volumes)
    if (volume.is_self_heal_up && !*volume.is_self_heal_up)
      problems.push_back(
          fmt::format("the self-heal daemon of volume {} does not run", volume.name));
  return problems;
}

}  // namespace ashlar::glusterd
