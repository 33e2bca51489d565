// The loop that drives snapshot captures and brick work.
#include "glusterd/snapshots/snapshots.h"

namespace ashlar::glusterd {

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
