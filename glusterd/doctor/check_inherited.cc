// Finds the options, snapshots and geo-replication sessions on which Ashlar does not act.
#include "glusterd/doctor/check_inherited.h"

#include <fmt/format.h>

#include "volfiles/option_support.h"
#include "volfiles/option_value.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {
namespace {

void warn_if_ignored(const VolumeOption& option, const std::string& value,
                     const std::string& volume, const std::string& topic, Findings& findings) {
  if (option.blocks_start || !enables_unbuilt(option, value)) return;
  findings.warning(
      coded("option-ignored").in_topic(topic),
      fmt::format("{} is {} for {}, but Ashlar ignores it. {}", option.key, value,
                  volume == "all" ? "the pool" : "volume " + volume, option.reason),
      fmt::format("'gluster volume reset {} {} force' removes the option", volume, option.key));
}

bool enables_simple_quota(const std::string& key, const std::string& value) {
  return key == "features.simple-quota-pass-through" && parse_boolean(value) == false;
}

// GlusterFS mounts the bricks of a restored or cloned snapshot itself whenever it starts.
void check_snapshot_mount(const VolumeRecord& record, const Brick& brick, const std::string& topic,
                          Findings& findings) {
  const auto extras = record.brick_extras.find(brick_name(brick));
  if (extras == record.brick_extras.end() || !brick.path.contains("/run/gluster/snaps/")) return;
  const std::string* device = find_value(extras->second, "device_path");
  if (device == nullptr) return;
  const std::string* type = find_value(extras->second, "fs-type");
  const std::string* options = find_value(extras->second, "mnt-opts");
  std::string_view mount_point = brick.path;
  if (mount_point.ends_with(brick.mount_dir)) mount_point.remove_suffix(brick.mount_dir.size());
  findings.warning(
      coded("feature-inherited").in_topic(topic),
      fmt::format("brick {} is on a restored or cloned LVM snapshot, which Ashlar does not mount",
                  brick_name(brick)),
      fmt::format("Make sure that LVM activates the device at boot (lvchange --setactivationskip "
                  "n), and that /etc/fstab on {} has the line '{} {} {} {},X-mount.mkdir 0 0'",
                  brick.host, *device, mount_point, type == nullptr ? "auto" : *type,
                  options == nullptr ? "defaults" : *options));
}

}  // namespace

void check_inherited_options(const ClusterState& state, Findings& findings) {
  for (const auto& [key, value] : state.options)
    if (const VolumeOption* option = find_option(key))
      warn_if_ignored(*option, value, "all", "options", findings);
}

void check_inherited_features(const ClusterState& state, const VolumeRecord& record,
                              const std::string& topic, Findings& all) {
  const Volume& volume = record.volume;
  Findings findings = all.about(volume.name);
  for (const auto& [key, value] : volume.options) {
    if (is_user_key(key)) continue;
    // An unknown option cannot be reset, so enabling quota ends the warning.
    if (enables_simple_quota(key, value) && !is_enabled(volume, "features.quota"))
      findings.warning(coded("feature-inherited").in_topic(topic),
                       fmt::format("volume {} has the simple quota of GlusterFS 11, whose limits "
                                   "Ashlar does not enforce",
                                   volume.name),
                       fmt::format("Set the limits again with 'gluster volume quota {0} enable' "
                                   "and 'gluster volume quota {0} limit-usage PATH SIZE'",
                                   volume.name));
    if (const VolumeOption* option = find_option(key))
      warn_if_ignored(*option, value, volume.name, topic, findings);
  }
  for (const auto& [key, session] : classic_georep_sessions(volume))
    findings.warning(
        coded("feature-inherited").in_topic(topic),
        fmt::format("volume {} has a geo-replication session to {}, which is stopped until it is "
                    "taken over",
                    volume.name, session.url()),
        "When both sites run Ashlar, run 'gluster volume geo-replication' with 'accept NAMES "
        "force' on the secondary, then with 'create force' and 'start' on the primary");
  if (const auto count = state.snapshots.find(volume.name); count != state.snapshots.end())
    findings.warning(
        coded("feature-inherited").in_topic(topic),
        fmt::format("volume {} has LVM snapshots, which Ashlar lists but does not serve: {}",
                    volume.name, count->second),
        state.snapshot_catalog.of(volume.name).empty()
            ? fmt::format(
                  "Copy what you need from them. 'gluster snapshot delete volume {}' deletes them",
                  volume.name)
            : "Copy what you need from them, and delete each of them by its name");
  for (const Brick& brick : volume.bricks) check_snapshot_mount(record, brick, topic, findings);
}

}  // namespace ashlar::glusterd
