// Finds the features of a volume that its other features switch off. The pairs come from
// feature_exclusions.toml and volume_options.tsv; docs/reference/feature-exclusions.md lists them.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "volfiles/volume.h"

namespace ashlar {

/// Everything that decides which features a volume uses.
struct VolumeFeatures {
  Volume volume;
  bool has_s3_gateway = false;
};

/// One sentence for each cause that switches features off since a command. A pair that was in force
/// before is repeated only if the command has set one of its options.
/// before  nullptr for a new volume      keys  the full keys of the options that were set
std::vector<std::string> exclusion_notes(const VolumeFeatures* before, const VolumeFeatures& after,
                                         std::span<const std::string_view> keys);

}  // namespace ashlar
