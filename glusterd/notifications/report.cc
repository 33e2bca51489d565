// Checks the posts to webhooks and trace collectors, and presents them as metrics.
#include <fmt/format.h>

#include <string>
#include <vector>

#include "glusterd/events/http_client.h"
#include "glusterd/notifications/notifications.h"

namespace ashlar::glusterd {
namespace {

void check_webhooks(const Services& services, Findings& findings) {
  const std::vector<Webhook>& webhooks = services.cluster.state().settings.webhooks;
  for (const Webhook& webhook : webhooks)
    if (const std::string failure = services.webhooks.failure_of(webhook.url); !failure.empty())
      findings.warning(
          coded("webhook-failing"),
          fmt::format("the last post to {} failed: {}", host_of_url(webhook.url), failure),
          "Check the server with 'gluster-eventsapi webhook-test URL'");
  if (!webhooks.empty()) findings.otherwise_good("webhooks", "no post is failing");
}

void check_trace_collectors(const Services& services, Findings& findings) {
  bool has_any = false;
  for (const auto& [name, record] : services.cluster.state().volumes) {
    const std::string url = trace_url_of(record.volume);
    if (url.empty()) continue;
    has_any = true;
    if (const std::string failure = services.reports.trace_failure_of(url); !failure.empty())
      findings.about(name).warning(
          coded("tracing-failing"),
          fmt::format("the last post of traces of volume {} to {} failed: {}", name,
                      host_of_url(url), failure),
          "Check the collector, and the options diagnostics.trace-url and "
          "diagnostics.trace-format of the volume");
  }
  if (has_any) findings.otherwise_good("tracing", "no post is failing");
}

}  // namespace

void Notifications::check(Services& services, const NodeFacts&, Findings& all) {
  check_webhooks(services, all);
  check_trace_collectors(services, all);
}

void Notifications::add_metrics(Services& services, const NodeFacts&, MetricsText& out) const {
  const ReportProgram& reports = services.reports;
  const auto add = [&](std::string_view name, const char* help, std::uint64_t value) {
    out.family(name, help);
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
