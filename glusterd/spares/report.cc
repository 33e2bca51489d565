// Checks the spares, and presents them and the maintenance of this node as metrics.
#include <fmt/format.h>

#include <string>
#include <vector>

#include "glusterd/spares/spares.h"

namespace ashlar::glusterd {

void Spares::check(Services& services, const NodeFacts&, Findings& all) {
  const ClusterState state = services.cluster.state();
  // The health report shows this advice on other nodes too.
  const std::vector<std::string> names = services.pool.own_contact().hostnames;
  if (state.settings.of_node(state.node).is_in_maintenance)
    all.warning(coded("node-maintenance"),
                "this node is in maintenance, so no spare replaces its bricks",
                fmt::format("When the work is done, run 'gluster peer maintenance {} off'",
                            names.empty() ? "localhost" : names.front()));
  for (const auto& [name, record] : state.volumes) {
    Findings findings = all.about(name);
    const std::vector<Brick> spares = state.settings.spares_of(name);
    if (spares.empty() && spare_after(record.volume).count() > 0)
      findings.warning(coded("no-spare"), fmt::format("volume {} has no spare left", name),
                       fmt::format("Run 'gluster volume spare {} add HOST:/PATH'", name));
    for (const Brick& spare : spares) {
      if (!services.bricks.is_local(spare)) continue;
      const Outcome<DirectoryFacts> facts = examine(spare.path);
      if (facts && facts->is_reserved && facts->is_empty) continue;
      findings.problem(
          coded("spare-unusable"),
          fmt::format("the spare {} of volume {} is unusable: {}", brick_name(spare), name,
                      !facts               ? facts.error().text
                      : facts->is_reserved ? std::string("it is not empty")
                                           : std::string("it has no volume id")),
          "Mount its disk, or remove the spare and add a new directory");
    }
  }
  if (!state.settings.spares.empty())
    all.otherwise_good("spares", "the spares on this node are usable");
}

void Spares::add_metrics(Services& services, const NodeFacts&, MetricsText& out) const {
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
  for (const auto& [volume, outages] : outages_)
    for (const auto& [brick, outage] : outages)
      out.sample({{"volume", volume}, {"brick", brick}}, !outage.obstacle.empty());
}

}  // namespace ashlar::glusterd
