// State transitions of volume quota.
#include <fmt/format.h>

#include <algorithm>

#include "glusterd/state/apply.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {

Outcome<Void> check_quota_is_enabled(const Volume& volume) {
  if (is_enabled(volume, "features.quota")) return Void{};
  return refuse("Quota is disabled, please enable quota");
}

Outcome<Change> apply_command(ClusterState& state, const SwitchQuota& command) {
  TRY(VolumeRecord * record, get_mutable(state, command.volume));
  Volume& volume = record->volume;
  if (!command.is_on) {
    TRY_VOID(check_quota_is_enabled(volume));
    for (const char* key :
         {"features.quota-deem-statfs", "features.default-soft-limit", "features.soft-timeout",
          "features.hard-timeout", "features.alert-time"})
      drop_option(*record, key);
    record->quota_limits = QuotaLimits();
    record->has_quota_limits = false;
  } else if (!is_enabled(volume, "features.quota")) {
    ++volume.quota_version;
    record->has_quota_limits = true;
  }
  for (const char* key : {"features.quota", "features.inode-quota"})
    set_option(*record, key, command.is_on ? "on" : "off");
  if (command.is_on) set_option(*record, "features.quota-deem-statfs", "on");
  finish_change(*record);
  return Change{.volumes = {command.volume}};
}

Outcome<Change> apply_command(ClusterState& state, const SetQuotaLimits& command) {
  TRY(VolumeRecord * record, get_mutable(state, command.volume));
  TRY_VOID(check_quota_is_enabled(record->volume));
  if (command.quota_version != record->volume.quota_version)
    return refuse("Quota was disabled and enabled again during this command; repeat it");
  if (command.is_import && record->has_quota_limits) return Change{};  // another node was first
  if (!command.is_import && !record->has_quota_limits)
    return refuse(fmt::format(
        "the limits that GlusterFS set on volume {} have not been imported yet; repeat the command",
        command.volume));
  std::vector<QuotaLimit>& limits = record->quota_limits.edit();
  for (const QuotaLimit& wanted : command.limits) {
    const auto present = std::ranges::find_if(limits, [&](const QuotaLimit& limit) {
      return limit.account == wanted.account && limit.is_objects == wanted.is_objects;
    });
    if (present == limits.end())
      limits.push_back(wanted);
    else
      *present = wanted;
  }
  std::erase_if(limits, [](const QuotaLimit& limit) { return limit.hard <= 0; });
  record->has_quota_limits = true;
  ++record->volume.version;
  return Change{.volumes = {command.volume}};
}

}  // namespace ashlar::glusterd
