// Notifications: the commands of `gluster-eventsapi`, and the events that changes of state cause.
#pragma once

#include "glusterd/commands/services.h"

namespace ashlar::glusterd {

class Notifications final : public Feature {
 public:
  OperationGroups operations() const override;
  void check(Services& services, const NodeFacts& facts, Findings& all) override;
  void add_metrics(Services& services, const NodeFacts& facts, MetricsText& out) const override;
};

/// Compares the state of this node's peers, server quorum and geo-replication workers, and of the
/// pool's snapshots, four times a second, and posts an event for each difference. ServiceProcess
/// posts those of bricks and daemons. Suspends until its fiber is canceled.
/// changed  causes a comparison at once, so that a state that lasts only briefly is not missed
void watch_for_events(Services& services, Condition& changed);

}  // namespace ashlar::glusterd
