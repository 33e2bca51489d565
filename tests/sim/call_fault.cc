// Halts a brick, or fills its disk, before a chosen system call.
#include "tests/sim/call_fault.h"

#include "core/runtime/reached.h"

namespace ashlar::sim {

CallFault::CallFault(Cluster& cluster, const std::vector<std::size_t>& bricks, Kind kind,
                     std::uint64_t point, std::function<void(std::size_t)> on_strike)
    : cluster_(cluster), kind_(kind), calls_left_(point), on_strike_(std::move(on_strike)) {
  for (const std::size_t brick : bricks)
    filters_.emplace_back(cluster.path(brick), std::bind_front(&CallFault::judge, this, brick));
}

int CallFault::judge(std::size_t brick, const DiskChange& change) {
  if (!cluster_.is_serving(brick) || (kind_ == Kind::full && !change.needs_space)) return 0;
  const bool strikes = !victim_ && --calls_left_ == 0;
  if (strikes) {
    victim_ = brick;
    on_strike_(brick);
  }
  Trace& trace = cluster_.trace();
  if (kind_ == Kind::full && victim_ == brick) {
    trace.add(Trace::fault, "* brick {} has no space for {} {}", brick, change.call, change.path);
    if (change.call == "setxattr") reached("an xattr meets a full disk");
    if (change.call == "rename" || change.call == "link") reached("a name meets a full disk");
    return ENOSPC;
  }
  if (!strikes) return 0;
  reached("a brick dies between two system calls");
  trace.add(Trace::fault, "* brick {} dies before {} {}", brick, change.call, change.path);
  cluster_.halt_brick(brick);
  return EIO;
}

}  // namespace ashlar::sim
