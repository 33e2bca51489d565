// Decides from the numbers of its file system whether a brick refuses writes.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>

#include "core/options.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {

/// Whether a brick of the volume has no more usable space than storage.reserve. `unusable_bytes` is
/// the part of `free_bytes` that the brick cannot fill. A size of 0 means that the numbers are
/// unknown.
inline bool is_out_of_space(const Volume& volume, std::uint64_t size_bytes,
                            std::uint64_t free_bytes, std::uint64_t unusable_bytes) {
  // A file system that returns ENOSPC may still count a few blocks as free.
  const auto size = static_cast<double>(size_bytes);
  const double leftover_bytes = std::min<double>(1 << 20, size / 200);
  const std::string text = effective_value(volume, "storage.reserve");
  double reserve_bytes = 0;
  if (const Result<Percent> percent = option_text::parse_percent(text);
      percent && percent->value < 100)
    reserve_bytes = size * percent->value / 100;
  else if (const Result<Size> reserve = option_text::parse_size(text))
    reserve_bytes = static_cast<double>(reserve->bytes);
  return size_bytes > 0 &&
         static_cast<double>(free_bytes) <=
             static_cast<double>(unusable_bytes) + std::max(reserve_bytes, leftover_bytes);
}

}  // namespace ashlar::glusterd
