// Doctor check of webhooks.
#include <fmt/format.h>

#include <string>
#include <vector>

#include "glusterd/doctor/checks.h"
#include "glusterd/events/http_client.h"

namespace ashlar::glusterd {

void check_webhooks(const Services& services, Findings& findings) {
  const std::vector<Webhook>& webhooks = services.cluster.state().settings.webhooks;
  for (const Webhook& webhook : webhooks)
    if (const std::string failure = services.webhooks.failure_of(webhook.url); !failure.empty())
      findings.warning(
          "webhooks",
          fmt::format("the last post to {} failed: {}", host_of_url(webhook.url), failure),
          "Check the server with 'gluster-eventsapi webhook-test URL'");
  if (!webhooks.empty()) findings.otherwise_good("webhooks", "no post is failing");
}

}  // namespace ashlar::glusterd
