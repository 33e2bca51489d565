// Computes free space from statfs replies, and parses its limits.
#include "xlators/cluster/distribute/layout/space.h"

#include <algorithm>
#include <limits>

#include "core/options.h"
#include "xlators/cluster/distribute/layout/layout.h"

namespace ashlar::distribute {

Space Space::of(const Statvfs& statfs) {
  Space space{.is_known = true};
  const std::uint64_t unit = statfs.frsize ? statfs.frsize : statfs.bsize;
  space.available_bytes = statfs.bavail * unit;
  space.used_bytes = (statfs.blocks - std::min(statfs.blocks, statfs.bfree)) * unit;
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

double SpaceLimits::room_bytes(const Space& space) const {
  constexpr double reserve_percent = 5;
  if (!space.is_known) return std::numeric_limits<double>::infinity();
  if (!has_room(space) || space.available_percent <= 0) return 0;
  const auto available = static_cast<double>(space.available_bytes);
  const double one_percent = available / space.available_percent;
  const double limit = disk_is_percent ? disk * one_percent : disk;
  return std::max(0.0, available - limit - reserve_percent * one_percent);
}

std::vector<LayoutGoal::Subvolume> SpaceLimits::subvolumes_for(
    const Layout& old, const std::vector<Space>& spaces,
    const std::vector<bool>& is_leaving) const {
  std::size_t staying = 0, full = 0;
  for (std::size_t child = 0; child < spaces.size(); ++child) {
    if (is_leaving[child]) continue;
    ++staying;
    full += !has_room(spaces[child]);
  }
  std::vector<LayoutGoal::Subvolume> subvolumes;
  subvolumes.reserve(spaces.size());
  for (std::size_t child = 0; child < spaces.size(); ++child) {
    const Space& space = spaces[child];
    const bool is_needed = full == staying || (2 * full > staying && old[child].range.takes_part());
    subvolumes.push_back({.weight = space.weight,
                          .is_usable = !is_leaving[child] && (has_room(space) || is_needed),
                          .used_bytes = static_cast<double>(space.used_bytes),
                          .room_bytes = room_bytes(space)});
  }
  return subvolumes;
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
