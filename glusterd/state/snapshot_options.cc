// Derives the options of snapshots and clones from the recorded and the current options.
#include "glusterd/state/snapshot_options.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <string_view>

#include "volfiles/option_value.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {
namespace {

/// The origin as it is now, or an empty record if it has been deleted.
VolumeRecord current_origin(const ClusterState& state, const Snapshot& snapshot) {
  const VolumeRecord* record = state.find(snapshot.origin.name);
  return record != nullptr ? *record : VolumeRecord{};
}

/// The origin when the snapshot was taken. The current settings stand in for unrecorded ones.
VolumeRecord recorded_origin(const ClusterState& state, const Snapshot& snapshot) {
  if (!snapshot.has_options) return current_origin(state, snapshot);
  VolumeRecord record{.volume = snapshot.origin, .quota_limits = snapshot.quota_limits};
  record.volume.options = snapshot.options;
  return record;
}

/// A volume from GlusterFS can have keys that the table lacks. Such a key is treated like the first
/// option with the same prefix.
CloneValue clone_value(const std::string& key) {
  if (is_user_key(key)) return CloneValue::no;
  if (const VolumeOption* option = find_option(key); option != nullptr && option->key == key)
    return option->clone_value;
  const std::string prefix = key.substr(0, key.find('.')) + '.';
  for (const VolumeOption& option : volume_options())
    if (option.key.starts_with(prefix)) return option.clone_value;
  return CloneValue::recorded;
}

}  // namespace

bool follows_origin(const std::string& key) { return clone_value(key) == CloneValue::current; }

std::map<std::string, std::string> reading_options(const ClusterState& state,
                                                   const Snapshot& snapshot) {
  std::map<std::string, std::string> options{{"features.bitrot", "off"}};
  for (const VolumeRecord& record :
       {recorded_origin(state, snapshot), current_origin(state, snapshot)}) {
    // A brick that starts without bitrot detection invalidates its checksums.
    if (is_enabled(record.volume, "features.bitrot")) {
      options["features.bitrot"] = "on";
      options["features.scrub"] = "pause";
    }
    // Nothing expires, because a snapshot has no recycle daemon.
    const std::string days = effective_value(record.volume, "features.recycle-days");
    if (parse_integer(days).value_or(0) != 0) options["features.recycle-days"] = days;
  }
  return options;
}

CloneSettings clone_settings(const ClusterState& state, const Snapshot& source) {
  const VolumeRecord origin = recorded_origin(state, source);
  const bool has_same_sets =
      std::ranges::equal(geometries_of(origin.volume), geometries_of(source.origin), {},
                         &Geometry::set_size, &Geometry::set_size);
  CloneSettings settings;
  for (const auto& [key, value] : origin.volume.options) {
    if (follows_origin(key) || key == "features.shard") continue;
    if (clone_value(key) == CloneValue::recorded &&
        (has_same_sets || !key.starts_with("cluster.quorum-")))
      settings.options[key] = value;
    else if (parse_boolean(value).value_or(true))
      settings.dropped.push_back(key);
  }
  settings.quota_limits = *origin.quota_limits;
  return settings;
}

std::vector<std::string> lost_protections(const ClusterState& state, const Snapshot& snapshot) {
  const VolumeRecord then = recorded_origin(state, snapshot), now = current_origin(state, snapshot);
  std::vector<std::string> lost;
  for (const auto& [key, old] : then.volume.options) {
    const VolumeOption* option = find_option(key);
    if (option != nullptr && option->protects_files && old != effective_value(now.volume, key))
      lost.push_back(fmt::format("{} {}", key, old));
  }
  for (const QuotaLimit& old : *then.quota_limits) {
    const bool remains = std::ranges::any_of(*now.quota_limits, [&](const QuotaLimit& limit) {
      return limit.account == old.account && limit.is_objects == old.is_objects;
    });
    if (!remains) lost.push_back("a quota limit on " + old.name);
  }
  return lost;
}

}  // namespace ashlar::glusterd
