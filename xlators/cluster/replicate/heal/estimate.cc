// Estimates the margin and the size of a heal.
#include "xlators/cluster/replicate/heal/estimate.h"

#include <algorithm>
#include <cstdint>

#include "xlators/cluster/common/heal/holes.h"

namespace ashlar::replicate {

bool is_small_file(const Iatt& stat) {
  return stat.is_regular() && stat.size <= HealEstimate::small_bytes_max &&
         cluster::allocated_bytes(stat) == stat.size;
}

std::size_t choose_source(const Group& group, ChildSet candidates) {
  const ChildSet local = candidates & group.local();
  return local.empty() ? candidates.front() : local.front();
}

/// Heal must also clear the data that a sink has in the holes of the source.
HealEstimate estimate_heal(const Group& group, const ReplicaStates& seen, bool needs_data) {
  const ChildSet good = assess(seen, group.arbiters()).data;
  if (good.empty()) return {};
  HealEstimate estimate{.margin = good.size() - 1};
  const Iatt& stat = seen[good.front()]->stat;
  if (!stat.is_regular()) return estimate;
  std::uint64_t bytes = 0;
  for (const std::size_t child : answered(seen))
    bytes = std::max(bytes, std::min(cluster::allocated_bytes(seen[child]->stat), stat.size));
  if (good != group.all() - group.arbiters()) estimate.bytes = bytes;
  if (needs_data) estimate.work_bytes = bytes;
  if (needs_data && is_small_file(stat)) estimate.small_source = choose_source(group, good);
  return estimate;
}

}  // namespace ashlar::replicate
