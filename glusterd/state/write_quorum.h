// The number of bricks of a set that clients need for a change.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "volfiles/option_value.h"
#include "volfiles/volume.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {

/// Any this many bricks of a set suffice. With the quorum type `auto`, exactly half of the replicas
/// also do if the first is among them. An arbiter needs a brick with data beside it.
/// volume  has one geometry; see part_with()
inline std::int64_t write_quorum(const Volume& volume) {
  const auto count = [&](const char* key) {
    return parse_integer(effective_value(volume, key)).value_or(0);
  };
  const auto size = static_cast<std::int64_t>(set_size(volume));
  if (volume.type == VolumeType::disperse)
    return std::max<std::int64_t>(size - volume.redundancy, count("disperse.quorum-count"));
  if (volume.type != VolumeType::replicate || !volume.thin_arbiters.empty()) return 1;
  const std::string type = effective_value(volume, "cluster.quorum-type");
  if (type == "fixed") return std::max<std::int64_t>(count("cluster.quorum-count"), 1);
  return type == "auto" ? size / 2 + 1 : 1;
}

/// How many more bricks of the set may fail, whichever they are, while clients can still write.
/// It is -1 if they cannot write now.
/// volume  the part with the set's geometry
inline std::int64_t redundancy_of_set(const Volume& volume, const std::vector<bool>& is_online) {
  const auto size = static_cast<std::int64_t>(is_online.size());
  const std::int64_t online = std::ranges::count(is_online, true);
  std::int64_t left = online - write_quorum(volume);
  if (volume.type == VolumeType::replicate) {
    const bool is_auto = effective_value(volume, "cluster.quorum-type") == "auto";
    if (is_auto && 2 * online == size && is_online.front()) left = 0;
    if (volume.arbiter > 0 && is_online.back()) left = std::min(left, online - 2);
  }
  return std::max<std::int64_t>(left, -1);
}

}  // namespace ashlar::glusterd
