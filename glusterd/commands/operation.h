// The interface of CLI operation handlers, and the table of operations. See
// docs/internals/cli-protocol.md.
#pragma once

#include <nlohmann/json.hpp>
#include <span>
#include <string>
#include <string_view>

#include "glusterd/commands/checks/graph_check.h"
#include "glusterd/commands/fields.h"
#include "glusterd/commands/orphan_rollback.h"
#include "glusterd/events/event_log.h"
#include "glusterd/events/report_program.h"
#include "glusterd/events/webhooks.h"
#include "glusterd/georep/supervisor.h"
#include "glusterd/monitor/monitor.h"
#include "glusterd/pool/pool.h"
#include "glusterd/quota/quotas.h"
#include "glusterd/rebalance/rebalance.h"
#include "glusterd/services/bricks.h"
#include "glusterd/services/creation_journal.h"
#include "glusterd/services/handshake_program.h"
#include "glusterd/services/hooks.h"
#include "glusterd/services/self_heal.h"
#include "glusterd/services/server_quorum.h"
#include "glusterd/settings.h"
#include "glusterd/snapshots/snapshots.h"
#include "glusterd/spares/spares.h"
#include "glusterd/store/cluster.h"
#include "glusterd/this_node.h"
#include "protocol/cli_protocol.h"

namespace ashlar::glusterd {

class ConsoleListener;
class Health;

/// The components of the daemon that handlers use.
struct Services {
  Lane& lane;
  const Settings& settings;
  Cluster& cluster;
  EventLog& events;
  Webhooks& webhooks;
  ReportProgram& reports;
  Pool& pool;
  CreationJournal& journal;
  OrphanRollback& orphan_rollback;
  Bricks& bricks;
  ServerQuorum& quorum;
  SelfHeal& self_heal;
  Rebalances& rebalances;
  Snapshots& snapshots;
  GeorepSupervisor& georep;
  Quotas& quotas;
  Spares& spares;
  Monitor& monitor;
  Health& health;
  ConsoleListener& console;
  Portmap& portmap;
  HandshakeProgram& handshake;
  Hooks& hooks;
  GraphCheck& graph_check;
  const ThisNode& node;
};

/// Returns the "data" of the reply. An "op_errno" field in it moves to the envelope. May suspend.
using Handler = Outcome<nlohmann::json> (*)(Services& services, const Fields& fields);

/// read     changes nothing, and is open to remote callers
/// inspect  changes nothing, but only root on this node may run it
/// change   only root on this node may run it, one such operation at a time
enum class Access { read, inspect, change };

struct Operation {
  std::string_view name;
  Handler handler;
  Access access;
  bool is_recorded;  // in cmd_history.log
};

/// Each returns the operations of one source file. operation_table.cc searches them all.
std::span<const Operation> volume_create_operations();
std::span<const Operation> volume_brick_operations();
std::span<const Operation> volume_bitrot_operations();
std::span<const Operation> volume_class_operations();
std::span<const Operation> volume_heal_operations();
std::span<const Operation> heal_progress_operations();
std::span<const Operation> volume_rebalance_operations();
std::span<const Operation> volume_lifecycle_operations();
std::span<const Operation> volume_option_operations();
std::span<const Operation> volume_get_operations();
std::span<const Operation> volume_info_operations();
std::span<const Operation> volume_status_operations();
std::span<const Operation> volume_profile_operations();
std::span<const Operation> volume_quota_operations();
std::span<const Operation> georep_operations();
std::span<const Operation> volume_qos_operations();
std::span<const Operation> volume_s3_operations();
std::span<const Operation> volume_provisioner_operations();
std::span<const Operation> volume_maintenance_operations();
std::span<const Operation> peer_operations();
std::span<const Operation> peer_setting_operations();
std::span<const Operation> snapshot_change_operations();
std::span<const Operation> snapshot_config_operations();
std::span<const Operation> snapshot_view_operations();
std::span<const Operation> spare_operations();
std::span<const Operation> event_operations();
std::span<const Operation> get_state_operations();
std::span<const Operation> system_operations();
std::span<const Operation> export_operations();
std::span<const Operation> doctor_operations();
std::span<const Operation> health_operations();
std::span<const Operation> mute_operations();
std::span<const Operation> console_operations();

/// The operation called `name`, or nullptr.
const Operation* find_operation(std::string_view name);

}  // namespace ashlar::glusterd
