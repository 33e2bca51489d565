// Computes free space from statfs replies, and parses its limits.
#include "xlators/cluster/distribute/layout/space.h"

#include "core/options.h"
#include "xlators/cluster/distribute/layout/layout.h"

namespace ashlar::distribute {

Space Space::of(const Statvfs& statfs) {
  Space space{.is_known = true};
  const std::uint64_t unit = statfs.frsize ? statfs.frsize : statfs.bsize;
  space.available_bytes = statfs.bavail * unit;
  if (statfs.blocks)
    space.available_percent =
        100.0 * static_cast<double>(statfs.bavail) / static_cast<double>(statfs.blocks);
  // File systems that make inodes as needed report none at all.
  if (statfs.files)
    space.available_inode_percent =
        100.0 * static_cast<double>(statfs.ffree) / static_cast<double>(statfs.files);
  space.weight = weight_of(statfs.bsize, statfs.blocks);
  return space;
}

Result<SpaceLimits> SpaceLimits::parse(std::string_view disk, double inode_percent) {
  SpaceLimits limits{.inode_percent = inode_percent};
  if (disk.ends_with('%')) {
    TRY(const Percent percent, option_text::parse_percent(disk));
    limits.disk = percent.value;
    return limits;
  }
  TRY(const Size size, option_text::parse_size(disk));
  // A bare number up to 100 is a percentage, as in GlusterFS.
  limits.disk_is_percent = size.bytes <= 100;
  limits.disk = static_cast<double>(size.bytes);
  return limits;
}

std::optional<Nanos> SpaceLimits::time_left(const Space& space) const {
  constexpr double fastest_bytes_per_s = 2.0 * (1 << 30);
  if (!space.is_known || !has_room(space) || space.available_percent <= 0) return std::nullopt;
  const auto available = static_cast<double>(space.available_bytes);
  const double limit = disk_is_percent ? available / space.available_percent * disk : disk;
  return std::chrono::duration_cast<Nanos>(
      std::chrono::duration<double>((available - limit) / fastest_bytes_per_s));
}

}  // namespace ashlar::distribute
