// Generates the volfiles of a volume and resolves GETSPEC keys.
#include "glusterd/store/volfile_set.h"

#include <fmt/format.h>

#include <algorithm>

#include "volfiles/generate.h"
#include "volfiles/option_support.h"
#include "volfiles/volfile.h"
#include "volfiles/volfile_names.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {
namespace {

int shared_brick_count(const Volume& volume, const Brick& brick, const Gfid& node) {
  if (brick.node != node) return 0;
  return static_cast<int>(std::ranges::count_if(volume.bricks, [&](const Brick& other) {
    return other.node == node && other.fsid == brick.fsid;
  }));
}

void add_client_files(const Volume& volume, VolumeTransport transport, VolfileSet& files) {
  for (const bool is_trusted : {false, true}) {
    files[client_volfile_name(volume, is_trusted, transport)] =
        print_volfile(client_volfile(volume, is_trusted, transport));
  }
}

std::string directory_of(const Volume& volume) { return "vols/" + volume.name; }

VolumeTransport transport_of(const Volume& volume, const VolfileId& id) {
  if (id.transport) return *id.transport;
  return volume.transport == VolumeTransport::rdma ? VolumeTransport::rdma : VolumeTransport::tcp;
}

std::string client_file(const Volume& volume, const VolfileId& id, bool is_trusted) {
  const bool has_secret = is_trusted && !volume.username.empty();
  return client_volfile_name(volume, has_secret, transport_of(volume, id));
}

// The file name decides, not the kind of key, because a brick key can name any file of the volume.
VolfilePlace place_of_file(const Volume& volume, std::string file) {
  const bool is_public = file == client_volfile_name(volume, false, VolumeTransport::tcp) ||
                         file == client_volfile_name(volume, false, VolumeTransport::rdma);
  return {.directory = directory_of(volume), .file = std::move(file), .is_public = is_public};
}

std::vector<VolfilePlace> places_of(const Volume& volume, const VolfileId& id, bool is_trusted) {
  const auto only = [&](std::string file) {
    return std::vector<VolfilePlace>{place_of_file(volume, std::move(file))};
  };
  switch (id.kind) {
    case VolfileKind::brick:
      return {place_of_file(volume, fmt::format("{}.{}.vol", volume.name, id.brick)),
              place_of_file(volume, client_file(volume, id, is_trusted))};
    case VolfileKind::client:
      return only(client_file(volume, id, is_trusted));
    case VolfileKind::gfproxy_client:
      return only(gfproxy_client_volfile_name(volume));
    case VolfileKind::gfproxyd:
      return only(gfproxyd_volfile_name(volume));
    case VolfileKind::self_heal:
      return only(self_heal_volfile_name(volume));
    case VolfileKind::rebalance:
      return only(rebalance_volfile_name(volume));
    case VolfileKind::snapd:
      return only(snapd_volfile_name(volume));
    case VolfileKind::quota_crawler:
      return only(fmt::format("{}.client.{}.vol", volume.name, id.brick));
    case VolfileKind::s3_gateway:  // has no file
    case VolfileKind::quotad:
    case VolfileKind::bitd:
    case VolfileKind::scrub:
    case VolfileKind::nfs:
      break;
  }
  return {};
}

}  // namespace

std::string dashed_path(std::string_view path) {
  while (path.starts_with('/')) path.remove_prefix(1);
  std::string dashed(path);
  std::ranges::replace(dashed, '/', '-');
  return dashed;
}

VolfileSet make_volfiles(const Volume& stored, const Gfid& node,
                         std::string_view working_directory) {
  const Volume volume = with_effective_options(stored);
  VolfileSet files;
  for (const Brick& brick : volume.bricks) {
    files[brick_volfile_name(volume, brick)] = print_volfile(
        brick_volfile(volume, brick, shared_brick_count(volume, brick, node), working_directory));
  }
  if (volume.transport != VolumeTransport::rdma)
    add_client_files(volume, VolumeTransport::tcp, files);
  if (volume.transport != VolumeTransport::tcp)
    add_client_files(volume, VolumeTransport::rdma, files);
  if (has_redundant_sets(volume)) {
    files[self_heal_volfile_name(volume)] = print_volfile(self_heal_volfile(volume));
  }
  if (brick_groups(volume).size() > 1) {
    files[rebalance_volfile_name(volume)] = print_volfile(rebalance_volfile(volume));
  }
  files[gfproxyd_volfile_name(volume)] = print_volfile(gfproxyd_volfile(volume));
  files[gfproxy_client_volfile_name(volume)] = print_volfile(gfproxy_client_volfile(volume));
  if (is_enabled(volume, "features.uss")) {
    files[snapd_volfile_name(volume)] = print_volfile(snapd_volfile(volume));
  }
  return files;
}

Result<std::string> snapshot_volfile(const Volume& stored, const VolfileId& id, bool is_trusted,
                                     const Gfid& node, std::string_view working_directory) {
  const Volume volume = with_effective_options(stored);
  if (id.kind == VolfileKind::client)
    return print_volfile(client_volfile(volume, is_trusted, transport_of(volume, id)));
  if (!is_trusted) return fail(Errno::acces);
  if (id.kind == VolfileKind::self_heal) return print_volfile(self_heal_volfile(volume));
  for (const Brick& brick : volume.bricks)
    if (id.kind == VolfileKind::brick && id.brick == brick_volfile_key(brick))
      return print_volfile(
          brick_volfile(volume, brick, shared_brick_count(volume, brick, node), working_directory));
  return fail(Errno::noent);
}

std::vector<VolfilePlace> volfile_places(const std::map<std::string, VolumeRecord>& volumes,
                                         std::string_view key, bool is_trusted) {
  const Result<VolfileId> id = parse_volfile_id(key);
  if (!id || !id->snapshot.empty()) return {};
  switch (id->kind) {
    case VolfileKind::quotad:
      return {{"quotad", "quotad-server.vol"}};
    case VolfileKind::bitd:
      return {{"bitd", "bitd-server.vol"}};
    case VolfileKind::scrub:
      return {{"scrub", "scrub-server.vol"}};
    case VolfileKind::nfs:
      return {{"nfs", "nfs-server.vol"}};
    default:
      break;
  }
  const auto found = volumes.find(id->volume);
  if (found == volumes.end() || id->brick.find('/') != std::string::npos) return {};
  return places_of(found->second.volume, *id, is_trusted);
}

}  // namespace ashlar::glusterd
