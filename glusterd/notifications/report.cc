// Doctor checks of webhooks, trace collectors, the monitoring port and the console.
#include <fmt/format.h>

#include <string>
#include <vector>

#include "glusterd/console/listener.h"
#include "glusterd/doctor/checks.h"
#include "glusterd/events/http_client.h"

namespace ashlar::glusterd {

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

void check_monitoring(const Services& services, Findings& findings) {
  for (const std::string& failure : services.monitor.listen_failures())
    findings.warning(coded("monitoring-port"), "metrics are not served: " + failure,
                     "Stop the program that uses the port, or correct monitoring-port and "
                     "monitoring-address in glusterd.vol. glusterd retries every few seconds");
  if (const std::string& failure = services.console.failure(); !failure.empty())
    findings.warning(coded("console-down"), "the console is not served: " + failure,
                     "Remove the cause, or choose another port with 'gluster console enable port "
                     "PORT'. glusterd retries every few seconds");
}

}  // namespace ashlar::glusterd
