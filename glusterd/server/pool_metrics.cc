// Reads the metrics from the configuration and from the components that count them.
#include "glusterd/server/pool_metrics.h"

#include <cstdint>
#include <string_view>

#include "glusterd/commands/operation.h"
#include "glusterd/events/report_program.h"

namespace ashlar::glusterd {

void add_pool_metrics(MetricsText& out, const Services& services) {
  const ReportProgram& reports = services.reports;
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
  const auto add = [&](std::string_view name, const char* help, std::uint64_t value) {
    out.family(name, name.ends_with("_total") ? "counter" : "gauge", help);
    out.sample(static_cast<double>(value));
  };
  add("ashlar_webhook_events_sent_total", "Events that a webhook has accepted.",
      services.webhooks.counts().sent);
  add("ashlar_webhook_events_dropped_total",
      "Events that were rejected, given up, or found the queue full.",
      services.webhooks.counts().dropped);
  add("ashlar_webhook_events_queued", "Events that wait for a webhook.",
      services.webhooks.queued());
  add("ashlar_reports_dropped_total", "Events and spans of other processes that were discarded.",
      reports.dropped());
  add("ashlar_trace_posts_sent_total", "Batches of spans that a collector has accepted.",
      reports.trace_posts().sent);
  add("ashlar_trace_posts_dropped_total", "Batches of spans that reached no collector.",
      reports.trace_posts().dropped);
}

}  // namespace ashlar::glusterd
