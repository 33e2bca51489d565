// Applies retention rules and the soft limit to a volume's snapshots.
#include "glusterd/state/snapshot_retention.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <set>

namespace ashlar::glusterd {
namespace {

/// Numbers the periods of a rule. Under "last", each second is a period.
std::int64_t retention_period(std::string_view rule, std::int64_t time_s) {
  const std::int64_t day = time_s / 86400;
  if (rule == "hourly") return time_s / 3600;
  if (rule == "daily") return day;
  if (rule == "weekly") return (day + 3) / 7;  // day 0 was a Thursday
  if (rule != "monthly") return time_s;
  const std::chrono::year_month_day date{std::chrono::sys_days(std::chrono::days(day))};
  return std::int64_t{static_cast<int>(date.year())} * 12 + static_cast<unsigned>(date.month());
}

std::vector<Gfid> beyond_retention(const SnapshotSchedule& schedule,
                                   std::vector<const Snapshot*> snapshots, const Snapshot& fresh) {
  std::erase_if(snapshots, [](const Snapshot* one) { return !one->is_scheduled; });
  snapshots.push_back(&fresh);
  std::ranges::reverse(snapshots);
  std::set<Gfid> kept = {fresh.id};
  for (const auto& [rule, count] : schedule.keep) {
    std::set<std::int64_t> periods;
    for (const Snapshot* one : snapshots)
      if (periods.size() < count && periods.insert(retention_period(rule, one->created_s)).second)
        kept.insert(one->id);
  }
  std::vector<Gfid> expired;
  for (const Snapshot* one : snapshots)
    if (!kept.contains(one->id)) expired.push_back(one->id);
  return expired;
}

}  // namespace

std::vector<Gfid> expired_snapshots(const ClusterState& state, const Snapshot& fresh) {
  const std::string& volume = fresh.origin.name;
  const std::vector<const Snapshot*> snapshots = state.snapshot_catalog.of(volume);
  const auto schedule = state.snapshot_catalog.schedules.find(volume);
  std::vector<Gfid> expired;
  if (fresh.is_scheduled && schedule != state.snapshot_catalog.schedules.end())
    expired = beyond_retention(schedule->second, snapshots, fresh);
  const SnapshotSettings settings(state.options);
  const VolumeRecord* record = state.find(volume);
  if (expired.empty() && settings.auto_delete && record != nullptr && !snapshots.empty() &&
      snapshot_count(state, volume) >= settings.soft_limit_of(record->volume))
    expired.push_back(snapshots.front()->id);
  return expired;
}

Outcome<Void> check_room_for_snapshot(const ClusterState& state, const std::string& volume) {
  TRY(const VolumeRecord* record, state.get(volume));
  const SnapshotSettings settings(state.options);
  if (!settings.auto_delete ||
      snapshot_count(state, volume) < settings.soft_limit_of(record->volume))
    return Void{};
  return refuse(fmt::format("volume {} has reached its soft limit of snapshots, so auto-delete "
                            "would delete the oldest; delete a snapshot or raise the limit",
                            volume),
                cli_protocol::op_errno::snapshot_limit);
}

}  // namespace ashlar::glusterd
