// The loop that drives snapshot captures and brick work.
#include "glusterd/snapshots/snapshots.h"

#include "glusterd/snapshots/snapshot_daemon.h"

namespace ashlar::glusterd {

Snapshots::Snapshots(Services& services)
    : processes(services.lane, services.settings, services.cluster, services.bricks),
      nodes(services.lane, services.cluster, services.pool, services.bricks, services.rebalances,
            processes),
      captures(services.lane, services.cluster, services.pool, services.bricks, nodes),
      brick_work(services.lane, services.settings, services.cluster, services.bricks,
                 services.self_heal, processes, nodes),
      lane_(services.lane),
      cluster_(services.cluster),
      daemons_(lane_, cluster_, snapshot_daemon(services.settings, services.portmap)) {
  services.handshake.generate(VolfileKind::snapd, snapshot_daemon_volfile);
}

void Snapshots::supervise() {
  while (!is_closing_) {
    captures.reconcile();
    brick_work.reconcile();
    const SnapshotCatalog& catalog = cluster_.state().snapshot_catalog;
    const bool is_idle = catalog.list.empty() && catalog.schedules.empty();
    await_wake(is_idle ? never : lane_.now() + std::chrono::milliseconds(500));
  }
}

void Snapshots::close() {
  Component::close();
  captures.close();
  brick_work.close();
}

}  // namespace ashlar::glusterd
