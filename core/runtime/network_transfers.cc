// Remembers when a connection last began a transfer.
#include "core/runtime/network_transfers.h"

#include <atomic>

#include "core/lane.h"

namespace ashlar::network_transfers {
namespace {

std::atomic<Nanos> recent_until{Nanos::min()};

}  // namespace

void note() {
  recent_until.store(Lane::current().now() + std::chrono::milliseconds(100),
                     std::memory_order_relaxed);
}

bool are_recent() { return Lane::current().now() < recent_until.load(std::memory_order_relaxed); }

}  // namespace ashlar::network_transfers
