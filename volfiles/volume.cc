// Divides a volume's bricks into sets and groups, and names its type.
#include "volfiles/volume.h"

#include <algorithm>

namespace ashlar {

namespace {

std::vector<std::span<const Brick>> in_parts(const Volume& volume, std::size_t sets_in_part) {
  std::vector<std::span<const Brick>> parts;
  for (std::span<const Brick> rest(volume.bricks); !rest.empty();) {
    const std::size_t size = geometry_of(volume, rest.front()).set_size() * sets_in_part;
    if (size > rest.size()) break;
    parts.push_back(rest.first(size));
    rest = rest.subspan(size);
  }
  return parts;
}

}  // namespace

std::size_t set_size(const Volume& volume) { return first_geometry(volume).set_size(); }

std::size_t group_size(const Volume& volume) {
  return set_size(volume) * std::max(volume.stripe, 1u);
}

std::vector<std::span<const Brick>> brick_groups(const Volume& volume) {
  return in_parts(volume, std::max(volume.stripe, 1u));
}

std::vector<std::span<const Brick>> brick_sets(const Volume& volume) { return in_parts(volume, 1); }

bool is_arbiter(const Volume& volume, const Brick& brick) {
  if (geometry_of(volume, brick).arbiter == 0) return false;
  return std::ranges::any_of(brick_sets(volume), [&](std::span<const Brick> set) {
    return set.back().host == brick.host && set.back().path == brick.path;
  });
}

std::string type_text(const Volume& volume) {
  if (has_several_geometries(volume)) return "Distributed-Mixed";
  const bool is_distributed = volume.bricks.size() > group_size(volume);
  if (volume.stripe > 1) {
    const bool is_replicated = volume.type == VolumeType::replicate;
    if (is_distributed)
      return is_replicated ? "Distributed-Striped-Replicate" : "Distributed-Stripe";
    return is_replicated ? "Striped-Replicate" : "Stripe";
  }
  switch (volume.type) {
    case VolumeType::replicate:
      return is_distributed ? "Distributed-Replicate" : "Replicate";
    case VolumeType::disperse:
      return is_distributed ? "Distributed-Disperse" : "Disperse";
    case VolumeType::distribute:
      break;
  }
  return "Distribute";
}

void set_creation_options(Volume& volume) {
  volume.options["storage.fips-mode-rchecksum"] = "on";
  volume.options["nfs.disable"] = "on";
  if (volume.transport == VolumeTransport::tcp) {
    volume.options["transport.address-family"] = "inet";
  }
  if (volume.type == VolumeType::replicate) {
    volume.options["performance.client-io-threads"] = "off";
    volume.options["cluster.granular-entry-heal"] = "on";
  }
}

}  // namespace ashlar
