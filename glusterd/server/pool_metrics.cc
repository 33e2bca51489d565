// Reads the metrics from the configuration and from the components that count them.
#include "glusterd/server/pool_metrics.h"

#include "glusterd/commands/operation.h"

namespace ashlar::glusterd {

void add_pool_metrics(MetricsText& out, const Services& services) {
  const ClusterState& state = services.cluster.state();
  out.family("ashlar_node_maintenance", "gauge", "Whether this node is in maintenance.");
  out.sample(state.settings.of_node(state.node).is_in_maintenance);
  out.family("ashlar_volume_spares", "gauge", "Spare bricks that the volume has left.");
  for (const auto& [name, record] : state.volumes)
    if (const auto spares = state.settings.spares_of(name);
        !spares.empty() || spare_after(record.volume).count() > 0)
      out.sample({{"volume", name}}, static_cast<double>(spares.size()));
  out.family("ashlar_brick_replacement_blocked", "gauge",
             "Whether something keeps a spare from replacing the offline brick.");
  for (const auto& [volume, outages] : services.spares.outages())
    for (const auto& [brick, outage] : outages)
      out.sample({{"volume", volume}, {"brick", brick}}, !outage.obstacle.empty());
}

}  // namespace ashlar::glusterd
