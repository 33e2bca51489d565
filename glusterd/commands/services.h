// Services: the parts of glusterd that all features share, and the features themselves.
#pragma once

#include <functional>
#include <memory>
#include <string_view>
#include <vector>

#include "core/check.h"
#include "glusterd/commands/checks/graph_check.h"
#include "glusterd/commands/feature.h"
#include "glusterd/commands/orphan_rollback.h"
#include "glusterd/events/event_log.h"
#include "glusterd/events/report_program.h"
#include "glusterd/events/webhooks.h"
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

struct Services {
  /// The arguments must outlive this object.
  Services(Lane& own_lane, const Settings& own_settings) : lane(own_lane), settings(own_settings) {}

  /// Returns the feature of that class, which must be in the list.
  template <class F>
  F& feature() const {
    F* found = nullptr;
    for (const std::unique_ptr<Feature>& one : features)
      if (found == nullptr) found = dynamic_cast<F*>(one.get());
    check(found != nullptr, "the feature is listed");
    return *found;
  }
  /// The operation called `name`, or nullptr.
  const Operation* find_operation(std::string_view name) const;
  /// Those of the shared parts and of the features.
  std::vector<Component*> components();
  /// Ends the background work of the features and of the shared parts. Suspends.
  void close();

  Lane& lane;
  const Settings& settings;
  DiskOps disk;
  Store store{disk, settings.working_directory};
  Cluster cluster{store};
  EventLog events{lane};
  Webhooks webhooks{lane, cluster, settings.webhook_http};
  ReportProgram reports{lane, cluster, events, settings.trace_http};
  CreationJournal journal{disk, settings.working_directory};
  const ThisNode node{settings.bind_address};
  Pool pool{lane, settings, cluster, disk, node};
  PoolAccess access{lane, cluster, pool, disk};
  HostAccess hosts{lane, cluster, node, events};
  Portmap portmap;
  OwnNames own_names{lane, settings, cluster, pool, node};
  Bricks bricks{lane, settings, cluster, portmap, pool, own_names};
  OrphanRollback orphan_rollback{cluster, pool, bricks, journal};
  ServerQuorum quorum{lane, cluster, pool, bricks};
  SelfHeal self_heal{lane, settings, cluster};
  Rebalances rebalances{lane, settings, cluster, pool, disk};
  Hooks hooks{settings.working_directory + "/hooks/1", settings.hooks_directory};
  GraphCheck graph_check{lane, settings};
  HandshakeProgram handshake{settings, cluster, access, hosts};
  /// Executes an operation as if the gluster command had sent it. Suspends.
  std::function<cli_protocol::Reply(const cli_protocol::Request&)> run_command;
  std::vector<std::unique_ptr<Feature>> features;
};

/// Returns a copy, because the state may change while the operation suspends.
Outcome<Volume> volume_named(const Services& services, const std::string& name);
/// The same for the volume in the field `volname`.
Outcome<Volume> volume_of(const Services& services, const Fields& fields);

/// The nodes of the pool, including this one.
std::vector<Pool::Node> all_nodes(const Services& services);

}  // namespace ashlar::glusterd
