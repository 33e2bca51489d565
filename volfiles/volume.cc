// Divides a volume's bricks into sets and groups, and names its type.
#include "volfiles/volume.h"

#include <algorithm>

namespace ashlar {

namespace {

std::vector<std::span<const Brick>> in_parts(const Volume& volume, std::size_t size) {
  const std::span<const Brick> bricks(volume.bricks);
  std::vector<std::span<const Brick>> parts;
  for (std::size_t first = 0; first + size <= bricks.size(); first += size) {
    parts.push_back(bricks.subspan(first, size));
  }
  return parts;
}

}  // namespace

std::size_t set_size(const Volume& volume) {
  switch (volume.type) {
    case VolumeType::replicate:
      return std::max(volume.replica, 1u);
    case VolumeType::disperse:
      return std::max(volume.disperse, 1u);
    case VolumeType::distribute:
      break;
  }
  return 1;
}

std::size_t group_size(const Volume& volume) {
  return set_size(volume) * std::max(volume.stripe, 1u);
}

std::vector<std::span<const Brick>> brick_groups(const Volume& volume) {
  return in_parts(volume, group_size(volume));
}

std::vector<std::span<const Brick>> brick_sets(const Volume& volume) {
  return in_parts(volume, set_size(volume));
}

bool is_arbiter(const Volume& volume, const Brick& brick) {
  if (volume.arbiter == 0 || volume.type != VolumeType::replicate) return false;
  const auto found = std::ranges::find_if(volume.bricks, [&](const Brick& other) {
    return other.host == brick.host && other.path == brick.path;
  });
  if (found == volume.bricks.end()) return false;
  const auto index = static_cast<std::size_t>(found - volume.bricks.begin());
  const std::size_t size = group_size(volume);
  return index % size >= size - std::min<std::size_t>(volume.arbiter, size);
}

std::string type_text(const Volume& volume) {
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
