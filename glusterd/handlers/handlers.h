// BasicCommands: the commands for pools and volumes that belong to no other feature.
#pragma once

#include "glusterd/commands/services.h"

namespace ashlar::glusterd {

std::span<const Operation> volume_create_operations();
std::span<const Operation> volume_brick_operations();
std::span<const Operation> volume_rebalance_operations();
std::span<const Operation> volume_lifecycle_operations();
std::span<const Operation> volume_option_operations();
std::span<const Operation> volume_allow_operations();
std::span<const Operation> volume_get_operations();
std::span<const Operation> volume_info_operations();
std::span<const Operation> volume_status_operations();
std::span<const Operation> volume_provisioner_operations();
std::span<const Operation> volume_maintenance_operations();
std::span<const Operation> peer_operations();
std::span<const Operation> peer_setting_operations();
std::span<const Operation> peer_rename_operations();
std::span<const Operation> get_state_operations();
std::span<const Operation> system_operations();
std::span<const Operation> export_operations();

class BasicCommands final : public Feature {
 public:
  OperationGroups operations() const override {
    return {volume_create_operations(),
            volume_brick_operations(),
            volume_rebalance_operations(),
            volume_lifecycle_operations(),
            volume_option_operations(),
            volume_allow_operations(),
            volume_get_operations(),
            volume_info_operations(),
            volume_status_operations(),
            volume_provisioner_operations(),
            volume_maintenance_operations(),
            peer_operations(),
            peer_setting_operations(),
            peer_rename_operations(),
            get_state_operations(),
            system_operations(),
            export_operations()};
  }
};

}  // namespace ashlar::glusterd
