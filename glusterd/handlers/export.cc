// system:: export-classic: writes a working directory with which GlusterFS can take over again.
#include <fmt/format.h>

#include "glusterd/handlers/handlers.h"
#include "glusterd/quota/classic.h"
#include "glusterd/services/brick_directory.h"
#include "glusterd/store/file_ops.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {
namespace {

/// GlusterFS refuses to start the bricks of a volume that has an option unknown to it.
bool is_own_option(const std::string& key) {
  const VolumeOption* option = is_user_key(key) ? nullptr : find_option(key);
  return option != nullptr && option->xlator_option.starts_with("ashlar.");
}

/// Removes the options that only Ashlar knows from `state`, and returns a list of them.
Json drop_own_options(ClusterState& state) {
  Json dropped = Json::array();
  for (auto& [name, record] : state.volumes) {
    bool is_changed = false;
    for (const std::string& key : std::vector(record.option_order)) {
      if (!is_own_option(key)) continue;
      dropped.push_back({{"volume", name}, {"option", key}});
      drop_option(record, key);
      is_changed = true;
    }
    if (is_changed) update_op_versions(record);
    if (state.settings.s3_gateways.erase(name) > 0)
      dropped.push_back({{"volume", name}, {"option", "the S3 gateway with its keys"}});
    if (state.settings.provisioners.erase(name) > 0)
      dropped.push_back({{"volume", name}, {"option", "the provisioners with their tokens"}});
  }
  for (const auto& option : state.options)
    if (is_own_option(option.first))
      dropped.push_back({{"volume", "all"}, {"option", option.first}});
  std::erase_if(state.options, [](const auto& option) { return is_own_option(option.first); });
  return dropped;
}

/// Removes the storage classes from `state`. Returns the volumes that had several.
/// errors  a volume has several geometries
Outcome<std::vector<std::string>> drop_classes(ClusterState& state) {
  std::vector<std::string> volumes;
  for (auto& [name, record] : state.volumes) {
    if (has_several_geometries(record.volume))
      return refuse(fmt::format(
          "volume {0} has storage classes with different geometries, which GlusterFS cannot serve. "
          "Migrate their files with 'gluster volume remove-brick {0} BRICK... start' until one "
          "geometry is left; see 'gluster volume class {0} list'",
          name));
    if (class_names(record.volume).size() > 1) volumes.push_back(name);
    record.volume.class_policy.clear();
    for (Brick& brick : record.volume.bricks) brick.storage_class.clear();
  }
  return volumes;
}

/// GlusterFS's usage xattrs are out of date, so it must start with quota off. Returns the script
/// that enables quota again for each such volume, by its path in the export. Suspends.
std::map<std::string, std::string> switch_off_quota(Services& services, ClusterState& state) {
  std::map<std::string, std::string> scripts;
  for (auto& [name, stored] : state.volumes) {
    VolumeRecord& record = stored;
    if (!record.has_quota_limits) continue;
    const std::vector<Brick> bricks = services.bricks.local_bricks(record.volume);
    scripts["/vols/" + name + "/restore-quota.sh"] =
        offload([&] { return restore_quota_script(record, bricks); });
    for (const char* key : {"features.quota", "features.inode-quota"})
      set_option(record, key, "off");
    record.has_quota_limits = false;
  }
  return scripts;
}

/// Validates the target directory and returns its path with symbolic links resolved. Blocks.
Outcome<std::string> check_target(std::string given, const std::string& working_directory,
                                  const std::vector<Brick>& bricks) {
  while (given.size() > 1 && given.ends_with('/')) given.pop_back();
  if (!given.starts_with('/') || given.find('\n') != std::string::npos)
    return refuse(fmt::format("{}: give the absolute path of a new directory", given));
  const std::string target = real_path_of(given);
  if (is_inside(target, real_path_of(working_directory)))
    return refuse(
        fmt::format("{} is inside glusterd's working directory; choose another place", target));
  for (const Brick& brick : bricks)
    if (is_inside(target, real_path_of(brick.path)))
      return refuse(fmt::format("{} is inside the brick {}; choose another place", target,
                                brick_name(brick)));
  TRY(const std::vector<std::string> names, or_refuse(list_directory(target)));
  if (!names.empty())
    return refuse(fmt::format("{} is not empty; give the path of a new directory", target));
  return target;
}

Outcome<Void> check_no_rebalance(Services& services, const ClusterState& state) {
  for (const auto& [name, record] : state.volumes) {
    services.rebalances.refresh(name);
    if (!services.rebalances.is_running(name) && !services.rebalances.find_job(name)) continue;
    return refuse(fmt::format("volume {0} is being rebalanced, which GlusterFS cannot resume; wait "
                              "until it completes, or run 'gluster volume rebalance {0} stop'",
                              name),
                  cli_protocol::op_errno::rebalance_running);
  }
  return Void{};
}

Outcome<Void> check_xattr_forms(const ClusterState& state) {
  for (const auto& [name, record] : state.volumes)
    if (record.volume.xattr_form == XattrForm::user)
      return refuse(fmt::format(
          "the bricks of volume {} have user.* xattrs, which GlusterFS cannot read. Copy its files "
          "to a volume whose servers have CAP_SYS_ADMIN, and delete it",
          name));
  return Void{};
}

Outcome<Json> export_classic(Services& services, const Fields& fields) {
  TRY(const std::string given, fields.text("directory"));
  ClusterState state = services.cluster.state();
  std::vector<Brick> bricks;
  for (const auto& [name, record] : state.volumes)
    for (const Brick& brick : services.bricks.local_bricks(record.volume)) bricks.push_back(brick);
  TRY(const std::string target,
      offload([&] { return check_target(given, services.settings.working_directory, bricks); }));
  if (state.settings.access.is_secured() || !state.settings.access.grants.empty())
    return refuse(
        "GlusterFS cannot enforce grants, and would admit every client. Run 'gluster pool secure "
        "off' and revoke all grants first");
  TRY_VOID(check_xattr_forms(state));
  TRY_VOID(check_no_rebalance(services, state));
  TRY(const std::vector<std::string> with_classes, drop_classes(state));
  for (const std::string& name : with_classes) services.rebalances.class_runs.stop(name);
  Json dropped = drop_own_options(state);
  for (const std::string& name : with_classes)
    dropped.push_back({{"volume", name}, {"option", "the storage classes"}});
  const std::map<std::string, std::string> scripts = switch_off_quota(services, state);
  TRY_VOID(or_refuse(services.cluster.export_to(state, target)));
  Json script_paths = Json::array();
  for (const auto& script : scripts) {
    TRY_VOID(or_refuse(offload([&] {
      DiskOps disk;
      return replace_file(disk, target + script.first, script.second, 0700);
    })));
    script_paths.push_back(target + script.first);
  }
  Json striped = Json::array();
  for (const auto& [name, record] : state.volumes)
    if (record.volume.stripe > 1) striped.push_back(name);
  return Json{{"path", target},
              {"dropped", std::move(dropped)},
              {"class_volumes", with_classes},
              {"striped_volumes", std::move(striped)},
              {"snapshots", state.snapshot_catalog.of("").size()},
              {"quota_scripts", std::move(script_paths)}};
}

}  // namespace

std::span<const Operation> export_operations() {
  static constexpr Operation operations[] = {
      {cli_protocol::op::system_export_classic, export_classic, Access::change, true},
  };
  return operations;
}

}  // namespace ashlar::glusterd
