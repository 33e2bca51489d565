// Finds the handler of a CLI operation by name.
#include "glusterd/commands/operation.h"

namespace ashlar::glusterd {

const Operation* find_operation(std::string_view name) {
  using Group = std::span<const Operation> (*)();
  static constexpr Group groups[] = {
      volume_create_operations,
      volume_brick_operations,
      volume_class_operations,
      volume_heal_operations,
      heal_progress_operations,
      volume_qos_operations,
      volume_s3_operations,
      volume_provisioner_operations,
      volume_lifecycle_operations,
      volume_option_operations,
      volume_get_operations,
      volume_info_operations,
      volume_status_operations,
      volume_profile_operations,
      volume_maintenance_operations,
      peer_operations,
      get_state_operations,
      system_operations,
      volume_rebalance_operations,
      export_operations,
      doctor_operations,
      health_operations,
      mute_operations,
      console_operations,
      snapshot_change_operations,
      snapshot_config_operations,
      snapshot_view_operations,
      volume_bitrot_operations,
      volume_quota_operations,
      georep_operations,
      peer_setting_operations,
      spare_operations,
      event_operations,
  };
  for (const Group group : groups)
    for (const Operation& operation : group())
      if (operation.name == name) return &operation;
  return nullptr;
}

}  // namespace ashlar::glusterd
