// Estimates the size of the configuration without encoding it.
#include "glusterd/state/size/state_size.h"

#include <cstddef>

namespace ashlar::glusterd {

bool has_large_catalog(const ClusterState& state) {
  // Encoding a catalog of this many bricks and limits takes about a millisecond.
  constexpr std::size_t small_catalog_items_max = 256, items_of_a_record = 6;
  std::size_t items = 0;
  for (const Snapshot& snapshot : state.snapshot_catalog.list)
    items += items_of_a_record + snapshot.origin.bricks.size() + snapshot.quota_limits->size();
  return items > small_catalog_items_max;
}

}  // namespace ashlar::glusterd
