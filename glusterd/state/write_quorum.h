// The number of bricks of a set that clients need for a change.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>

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

}  // namespace ashlar::glusterd
