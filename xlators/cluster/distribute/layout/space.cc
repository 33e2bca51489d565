// Where new files go when their own subvolume is full (spec/cluster.md §2.9).
#include "xlators/cluster/distribute/layout/space.h"

#include "core/options.h"
#include "xlators/cluster/distribute/distribute.h"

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
  // A bare number up to 100 is a share, as in GlusterFS.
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

bool Distribute::is_full(Child child) const { return !limits_.has_room(space_[child]); }

/// Asks all subvolumes for their space when what is known is old, or one may have got full since: a shard
/// that is made on such a one has no room to grow. Suspends; cost 1 round trip in du-refresh-interval-sec,
/// near the limit in 20 ms; others go on with the old numbers meanwhile.
void Distribute::refresh_space(Call& call, const InodePtr& parent) {
  constexpr Nanos age_min = std::chrono::milliseconds(20);
  Nanos age_max = std::chrono::seconds(options_.du_refresh_interval.count);
  for (const Space& space : space_)
    if (const auto left = limits_.time_left(space))
      age_max = std::min(age_max, std::max(age_min, *left));
  if (space_is_read_ && lane().now() - space_read_at_ < age_max) return;
  space_is_read_ = true;
  space_read_at_ = lane().now();
  Statfs op{.loc = Loc::of(parent)};
  op.xdata.set_int(words::ignore_quota, 1);
  Call own = as_root(call);
  const Answers<Statfs> answers = at_all(own, op);
  for (const Child child : all_)
    space_[child] = answers[child] ? Space::of(answers[child]->statfs) : Space{};
}

/// Where a new file goes: to its hashed subvolume unless that is full or about to leave.
/// Suspends; cost as refresh_space
Result<Child> Distribute::place_for(Call& call, const InodePtr& parent, const Layout& layout,
                                    Child hashed) {
  refresh_space(call, parent);
  if (!is_full(hashed) && !is_decommissioned_[hashed]) return hashed;
  const auto chosen = limits_.best(space_, [&](Child child) {
    return is_up_[child] && !is_decommissioned_[child] &&
           layout[child].presence == Presence::present;
  });
  return chosen.value_or(hashed);
}

}  // namespace ashlar::distribute
