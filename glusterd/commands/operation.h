// Operations of the command line: what each one needs, and the table of them.
#pragma once

#include <nlohmann/json.hpp>
#include <span>
#include <string>
#include <string_view>

#include "glusterd/commands/fields.h"
#include "glusterd/commands/graph_check.h"
#include "glusterd/commands/orphan_rollback.h"
#include "glusterd/monitor/monitor.h"
#include "glusterd/pool/pool.h"
#include "glusterd/rebalance/rebalance.h"
#include "glusterd/services/bricks.h"
#include "glusterd/services/creation_journal.h"
#include "glusterd/services/handshake_program.h"
#include "glusterd/services/hooks.h"
#include "glusterd/services/self_heal.h"
#include "glusterd/services/server_quorum.h"
#include "glusterd/settings.h"
#include "glusterd/store/cluster.h"
#include "glusterd/this_node.h"
#include "protocol/cli_protocol.h"

namespace ashlar::glusterd {

/// What operations work with.
struct Services {
  Lane& lane;
  const Settings& settings;
  Cluster& cluster;
  Pool& pool;
  CreationJournal& journal;
  OrphanRollback& orphan_rollback;
  Bricks& bricks;
  ServerQuorum& quorum;
  SelfHeal& self_heal;
  Rebalances& rebalances;
  Monitor& monitor;
  Portmap& portmap;
  HandshakeProgram& handshake;
  Hooks& hooks;
  GraphCheck& graph_check;
  const ThisNode& node;
};

/// The "data" of the reply, or why not; "op_errno" in it goes to the envelope. May suspend.
using Handler = Outcome<nlohmann::json> (*)(Services& services, const Fields& fields);

/// inspect  changes nothing, but is for the operator of this node alone
enum class Access { read, inspect, change };

struct Operation {
  std::string_view name;
  Handler handler;
  Access access;
  bool is_recorded;  // in cmd_history.log
};

/// The operations of one file each; operation_table.cc gathers them.
std::span<const Operation> volume_create_operations();
std::span<const Operation> volume_brick_operations();
std::span<const Operation> volume_heal_operations();
std::span<const Operation> volume_rebalance_operations();
std::span<const Operation> volume_lifecycle_operations();
std::span<const Operation> volume_option_operations();
std::span<const Operation> volume_get_operations();
std::span<const Operation> volume_info_operations();
std::span<const Operation> volume_status_operations();
std::span<const Operation> volume_profile_operations();
std::span<const Operation> volume_maintenance_operations();
std::span<const Operation> peer_operations();
std::span<const Operation> get_state_operations();
std::span<const Operation> system_operations();
std::span<const Operation> export_operations();
std::span<const Operation> doctor_operations();

/// The operation called `name`, or nullptr.
const Operation* find_operation(std::string_view name);

}  // namespace ashlar::glusterd
