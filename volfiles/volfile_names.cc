// Parses and formats volfile ids, and builds the file names of volfiles.
#include "volfiles/volfile_names.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "volfiles/lexer.h"

namespace ashlar {
namespace {

constexpr std::size_t id_length_max = 4096;

constexpr std::array<std::pair<std::string_view, VolfileKind>, 7> volume_prefixes = {{
    {"s3/", VolfileKind::s3_gateway},
    {"snapd/", VolfileKind::snapd},
    {"gfproxy-client/", VolfileKind::gfproxy_client},
    {"gfproxyd/", VolfileKind::gfproxyd},
    {"shd/", VolfileKind::self_heal},
    {"rebalance/", VolfileKind::rebalance},
    {"client_per_brick/", VolfileKind::quota_crawler},
}};

constexpr std::string_view node_prefix = "gluster/";
constexpr std::array<std::pair<std::string_view, VolfileKind>, 4> node_services = {{
    {"quotad", VolfileKind::quotad},
    {"bitd", VolfileKind::bitd},
    {"scrub", VolfileKind::scrub},
    {"nfs", VolfileKind::nfs},
}};

constexpr std::string_view snapshot_prefix = "/snaps/";

// Names become parts of paths, so "../x" must be refused.
constexpr std::string_view has_slash =
    "has a slash where a volume or brick is named; brick paths are written with dashes";

std::unexpected<Error> malformed(std::string_view id, std::string_view what) {
  return fail(Errno::inval, "volfile", fmt::format("volfile id \"{}\" {}", printable(id), what));
}

Result<VolfileId> node_service(std::string_view id) {
  const std::string_view name = id.substr(node_prefix.size());
  for (const auto& [service, kind] : node_services) {
    if (name == service) return VolfileId{.kind = kind};
  }
  return fail(Errno::noent, "volfile",
              fmt::format("volfile id \"{}\" names an unknown service; the self-heal "
                          "daemon's is shd/VOLUME",
                          printable(id)));
}

// VOL, VOL.tcp, VOL.rdma or VOL.HOST.PATH
Result<VolfileId> client_or_brick(std::string_view id, std::string_view name) {
  VolfileId out;
  const std::size_t dot = name.find('.');
  out.volume = name.substr(0, dot);
  if (out.volume.empty()) return malformed(id, "names no volume");
  if (name.find('/') != std::string_view::npos) return malformed(id, has_slash);
  if (dot == std::string_view::npos) return out;
  const std::string_view rest = name.substr(dot + 1);
  if (rest == "tcp") {
    out.transport = VolumeTransport::tcp;
  } else if (rest == "rdma") {
    out.transport = VolumeTransport::rdma;
  } else if (rest.empty()) {
    return malformed(id, "ends after a dot");
  } else {
    out.kind = VolfileKind::brick;
    out.brick = rest;
  }
  return out;
}

Result<VolfileId> of_volume(std::string_view id, VolfileKind kind, std::string_view name) {
  if (name.find('/') != std::string_view::npos) return malformed(id, has_slash);
  VolfileId out{.kind = kind, .volume = std::string(name)};
  if (kind == VolfileKind::quota_crawler) {
    constexpr std::string_view middle = ".client.";
    const std::size_t at = name.find(middle);
    if (at == std::string_view::npos || at + middle.size() == name.size()) {
      return malformed(id, "is not client_per_brick/VOLUME.client.HOST.PATH");
    }
    out.volume = name.substr(0, at);
    out.brick = name.substr(at + middle.size());
  }
  if (out.volume.empty()) return malformed(id, "names no volume");
  return out;
}

std::string dashed(std::string_view path) {
  if (path.starts_with('/')) path.remove_prefix(1);
  std::string out(path);
  std::ranges::replace(out, '/', '-');
  return out;
}

}  // namespace

Result<VolfileId> parse_volfile_id(std::string_view id) {
  if (id.size() > id_length_max) return malformed(id, "is too long");
  if (id.find('\0') != std::string_view::npos) return malformed(id, "contains a NUL byte");
  if (id.starts_with(node_prefix)) return node_service(id);
  for (const auto& [prefix, kind] : volume_prefixes) {
    if (id.starts_with(prefix)) return of_volume(id, kind, id.substr(prefix.size()));
  }
  if (id.starts_with(snapshot_prefix)) {
    const std::string_view rest = id.substr(snapshot_prefix.size());
    const std::size_t slash = rest.find('/');
    if (slash == 0 || slash == std::string_view::npos) {
      return malformed(id, "is not /snaps/SNAPSHOT/VOLUME");
    }
    TRY(VolfileId out, client_or_brick(id, rest.substr(slash + 1)));
    out.snapshot = rest.substr(0, slash);
    return out;
  }
  return client_or_brick(id, id.starts_with('/') ? id.substr(1) : id);
}

std::string volfile_id_text(const VolfileId& id) {
  for (const auto& [service, kind] : node_services) {
    if (id.kind == kind) return std::string(node_prefix) + std::string(service);
  }
  for (const auto& [prefix, kind] : volume_prefixes) {
    if (id.kind != kind) continue;
    std::string text = std::string(prefix) + id.volume;
    if (kind == VolfileKind::quota_crawler) text += ".client." + id.brick;
    return text;
  }
  std::string text =
      id.snapshot.empty() ? id.volume : fmt::format("/snaps/{}/{}", id.snapshot, id.volume);
  if (id.kind == VolfileKind::brick) return text + '.' + id.brick;
  if (id.transport) text += *id.transport == VolumeTransport::rdma ? ".rdma" : ".tcp";
  return text;
}

std::string brick_volfile_key(const Brick& brick) { return brick.host + '.' + dashed(brick.path); }

std::string brick_volfile_id(const Volume& volume, const Brick& brick) {
  return volume.name + '.' + brick_volfile_key(brick);
}

std::string brick_volfile_name(const Volume& volume, const Brick& brick) {
  return brick_volfile_id(volume, brick) + ".vol";
}

std::string client_volfile_name(const Volume& volume, bool is_trusted, VolumeTransport transport) {
  return fmt::format("{}{}.{}-fuse.vol", is_trusted ? "trusted-" : "", volume.name,
                     transport == VolumeTransport::rdma ? "rdma" : "tcp");
}

std::string gfproxy_client_volfile_name(const Volume& volume) {
  return fmt::format("trusted-{}.{}-gfproxy-fuse.vol", volume.name,
                     volume.transport == VolumeTransport::rdma ? "rdma" : "tcp");
}

std::string gfproxyd_volfile_name(const Volume& volume) { return volume.name + ".gfproxyd.vol"; }

std::string self_heal_volfile_name(const Volume& volume) { return volume.name + "-shd.vol"; }

std::string rebalance_volfile_name(const Volume& volume) { return volume.name + "-rebalance.vol"; }

std::string snapd_volfile_name(const Volume& volume) { return volume.name + "-snapd.vol"; }

}  // namespace ashlar
