// The loop that drives snapshot processes, captures and brick work.
#include "glusterd/snapshots/snapshots.h"

namespace ashlar::glusterd {

void Snapshots::supervise() {
  while (!is_closing_) {
    is_woken_ = false;
    processes.reconcile();
    if (is_closing_) return;
    captures.reconcile();
    brick_work.reconcile();
    const SnapshotCatalog& catalog = cluster_.state().snapshot_catalog;
    const bool is_idle = catalog.list.empty() && catalog.schedules.empty();
    woken_.wait_until([this] { return is_woken_ || is_closing_; },
                      is_idle ? never : lane_.now() + std::chrono::milliseconds(500));
  }
}

void Snapshots::wake() {
  is_woken_ = true;
  woken_.notify_all();
}

void Snapshots::close() {
  is_closing_ = true;
  wake();
  captures.close();
  brick_work.close();
  processes.close();
}

}  // namespace ashlar::glusterd
