// The parts common to several graphs: leaves, replica and disperse sets, stripes, distribute,
// io-stats and the server.
#include <fmt/format.h>

#include <array>
#include <map>

#include "volfiles/graph_builder.h"
#include "volfiles/has_lead.h"

namespace ashlar {
namespace {

struct Renamed {
  std::string_view key;
  std::string_view name;
};

constexpr std::array<Renamed, 8> ssl_options = {{
    {"ssl.own-cert", "transport.socket.ssl-own-cert"},
    {"ssl.private-key", "transport.socket.ssl-private-key"},
    {"ssl.ca-list", "transport.socket.ssl-ca-list"},
    {"ssl.crl-path", "transport.socket.ssl-crl-path"},
    {"ssl.certificate-depth", "transport.socket.ssl-cert-depth"},
    {"ssl.cipher-list", "transport.socket.ssl-cipher-list"},
    {"ssl.dh-param", "transport.socket.ssl-dh-param"},
    {"ssl.ec-curve", "transport.socket.ssl-ec-curve"},
}};

void copy_ssl_options(const GraphBuilder& graph, VolumeBlock& block) {
  for (const Renamed& option : ssl_options) graph.copy_if_set(block, option.key, option.name);
}

void set_replicate_options(const Volume& volume, VolumeBlock& block, std::span<const Brick> group,
                           const Brick* thin_arbiter) {
  block.set("afr-pending-xattr", pending_names(volume, group));
  block.set("volume-id", volume.id.text());
  if (const std::uint32_t arbiters = geometry_of(volume, group.front()).arbiter; arbiters != 0)
    block.set("arbiter-count", std::to_string(arbiters));
  if (thin_arbiter != nullptr) {
    block.set("thin-arbiter", thin_arbiter->host + ':' + thin_arbiter->path);
  }
}

// The children of distribute all of whose bricks are being removed.
std::string decommissioned_children(const Volume& volume,
                                    const std::vector<std::string>& subvolumes) {
  std::string names;
  std::size_t i = 0;
  for (const std::span<const Brick> group : brick_groups(volume)) {
    bool is_leaving = true;
    for (const Brick& brick : group) is_leaving = is_leaving && brick.is_decommissioned;
    if (is_leaving && i < subvolumes.size()) names += (names.empty() ? "" : ",") + subvolumes[i];
    ++i;
  }
  return names;
}

std::string classes_of_children(const Volume& volume) {
  std::string names;
  for (const std::span<const Brick> group : brick_groups(volume))
    names.append(names.empty() ? "" : ",").append(class_of(group.front()));
  return names;
}

// An FNV-1a hash of everything about the bricks that decides where a client reads and writes.
std::uint64_t digest_of_bricks(const Volume& volume) {
  std::uint64_t digest = 0xcbf29ce484222325;
  for (const Brick& brick : volume.bricks) {
    const std::string line =
        fmt::format("{} {}:{} {} {} {}\n", brick.id, brick.host, brick.path, class_of(brick),
                    geometry_of(volume, brick).set_size(), brick.is_decommissioned);
    for (const char one : line) digest = (digest ^ static_cast<std::uint8_t>(one)) * 0x100000001b3;
  }
  return digest;
}

}  // namespace

std::string pending_names(const Volume& volume, std::span<const Brick> set) {
  std::string names;
  for (const Brick& brick : set) {
    if (!names.empty()) names += ',';
    names += leaf_name(volume, brick);
  }
  if (!volume.thin_arbiters.empty()) {
    names += ',' + thin_arbiter_name(volume, set) + '.' + volume.id.text();
  }
  return names;
}

VolumeBlock& add_leaf(GraphBuilder& graph, std::string name, std::string_view host,
                      std::string_view remote_subvolume, const LeafStyle& style) {
  VolumeBlock& block = graph.add(std::move(name), "protocol/client");
  block.set("ping-timeout", graph.value("network.ping-timeout"));
  if (!host.empty()) block.set("remote-host", host);
  block.set("remote-subvolume", remote_subvolume);
  block.set("transport-type", transport_text(style.transport));
  if (style.transport == VolumeTransport::tcp) {
    graph.copy_if_set(block, "transport.address-family", "transport.address-family");
  }
  if (style.has_credentials) {
    block.set("username", graph.volume().username);
    block.set("password", graph.volume().password);
  }
  // A stored client.bind-insecure replaces this later.
  if (!graph.is_on("server.allow-insecure")) block.set("client-bind-insecure", "off");
  block.set("transport.socket.ssl-enabled", graph.value("client.ssl"));
  copy_ssl_options(graph, block);
  return block;
}

std::vector<std::string> add_groups(GraphBuilder& graph, const LeafStyle& style,
                                    const std::function<void(VolumeBlock&)>& in_group) {
  std::vector<std::string> sets = add_sets(graph, style, in_group);
  const std::size_t width = graph.volume().stripe;
  if (width <= 1) return sets;
  std::vector<std::string> names;
  for (std::size_t first = 0; first + width <= sets.size(); first += width) {
    names.push_back(graph.volume().subvolume_prefix() + "-stripe-" + std::to_string(names.size()));
    const auto begin = sets.begin() + static_cast<std::ptrdiff_t>(first);
    graph.add(names.back(), "cluster/stripe",
              GraphBuilder::Subvolumes(begin, begin + static_cast<std::ptrdiff_t>(width)));
  }
  return names;
}

std::vector<std::string> add_sets(GraphBuilder& graph, const LeafStyle& style,
                                  const std::function<void(VolumeBlock&)>& in_group) {
  const Volume& volume = graph.volume();
  const std::vector<std::span<const Brick>> groups = brick_sets(volume);
  const bool has_thin_arbiters = !volume.thin_arbiters.empty();
  std::vector<GraphBuilder::Subvolumes> members(groups.size());
  for (std::size_t i = 0; i < groups.size(); ++i) {
    for (const Brick& brick : groups[i]) {
      members[i].push_back(leaf_name(volume, brick));
      add_leaf(graph, members[i].back(), brick.host, brick.path, style)
          .set("ashlar.brick-id", id_of(volume, brick));
    }
    if (has_thin_arbiters) {
      const Brick& thin_arbiter = volume.thin_arbiters.front();
      members[i].push_back(thin_arbiter_name(volume, groups[i]));
      add_leaf(graph, members[i].back(), thin_arbiter.host, thin_arbiter.path, style)
          .set("ashlar.brick-id", "thin-arbiter");
    }
  }

  std::vector<std::string> names;
  std::map<VolumeType, std::size_t> counts;
  for (std::size_t i = 0; i < groups.size(); ++i) {
    const Geometry geometry = geometry_of(volume, groups[i].front());
    const std::string number = std::to_string(counts[geometry.type]++);
    if (geometry.type == VolumeType::distribute) {
      names.push_back(members[i].front());
    } else if (geometry.type == VolumeType::replicate) {
      names.push_back(volume.subvolume_prefix() + "-replicate-" + number);
      VolumeBlock& block = graph.add(names.back(), "cluster/replicate", members[i]);
      set_replicate_options(volume, block, groups[i],
                            has_thin_arbiters ? &volume.thin_arbiters.front() : nullptr);
      in_group(block);
      if (has_lead(volume, geometry)) block.set("ashlar.lead", "on");
      if (graph.is_on("features.bitrot")) block.set("ashlar.bitrot", "on");
      if (graph.is_on("features.trash")) block.set("ashlar.trash", "on");
    } else {
      names.push_back(volume.subvolume_prefix() + "-disperse-" + number);
      VolumeBlock& block = graph.add(names.back(), "cluster/disperse", members[i]);
      block.set("redundancy", std::to_string(geometry.redundancy));
      in_group(block);
      if (graph.is_on("features.bitrot")) block.set("ashlar.bitrot", "on");
    }
  }
  return names;
}

void add_distribute(GraphBuilder& graph, std::string name, std::vector<std::string> subvolumes) {
  std::string_view type = "cluster/distribute";
  if (graph.is_on("cluster.switch")) type = "cluster/switch";
  if (graph.is_on("cluster.nufa")) type = "cluster/nufa";
  const std::string leaving = decommissioned_children(graph.volume(), subvolumes);
  VolumeBlock& block = graph.add(std::move(name), type, std::move(subvolumes));
  if (!leaving.empty()) block.set("decommissioned-bricks", leaving);
  if (has_labels(graph.volume())) block.set("ashlar.classes", classes_of_children(graph.volume()));
}

VolumeBlock& add_io_stats(GraphBuilder& graph, std::string name,
                          std::vector<std::string> subvolumes, GraphSide side) {
  VolumeBlock& block = graph.add(std::move(name), "debug/io-stats", std::move(subvolumes));
  const bool is_brick = side == GraphSide::brick;
  block.set("log-level",
            graph.value(is_brick ? "diagnostics.brick-log-level" : "diagnostics.client-log-level"));
  block.set("threads", graph.value(is_brick ? "config.brick-threads" : "config.client-threads"));
  return block;
}

VolumeBlock& add_server(GraphBuilder& graph, const std::string& export_name,
                        std::string_view transport_type) {
  const Volume& volume = graph.volume();
  VolumeBlock& block = graph.add(volume.name + "-server", "protocol/server", {graph.top()});
  block.set("transport-type", transport_type);
  copy_ssl_options(graph, block);
  const bool is_brick = export_name.starts_with('/');
  if (is_brick && volume.transport == VolumeTransport::tcp) {
    graph.copy_if_set(block, "transport.address-family", "transport.address-family");
  }
  block.set("auth.login." + export_name + ".allow", volume.username);
  block.set("auth.login." + volume.username + ".password", volume.password);
  block.set("auth-path", export_name);
  if (volume.name == shared_storage_volume) block.set("strict-auth-accept", "true");
  return block;
}

void set_generation(GraphBuilder& graph, const Volume& volume) {
  if (volume.is_snapshot()) return;
  const std::string generation =
      fmt::format("{}-{:016x}", volume.version, digest_of_bricks(volume));
  for (VolumeBlock& block : graph.blocks()) {
    const bool leads_to_brick = block.type == "protocol/client" && block.option("remote-host");
    if (leads_to_brick || block.type == "protocol/server")
      block.set("ashlar.generation", generation);
  }
}

void set_send_gids(GraphBuilder& graph) {
  const auto set = graph.volume().options.find("client.send-gids");
  const bool is_set = set != graph.volume().options.end();
  // With server.manage-gids the bricks look up a user's groups, so clients need not send them.
  const bool is_sent = !graph.is_on("server.manage-gids");
  for (VolumeBlock& block : graph.blocks()) {
    if (block.type != "protocol/client") continue;
    block.set("send-gids", is_set && is_sent ? set->second : is_sent ? "true" : "false");
  }
}

}  // namespace ashlar
