// Handlers of the commands of gluster-eventsapi. Only root on a node may run them, and no reply
// contains a token or a secret.
#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "glusterd/events/http_client.h"
#include "glusterd/notifications/notifications.h"
#include "glusterd/state/json_text.h"

namespace ashlar::glusterd {
namespace {

/// One row for each node, this one last. `failure` is empty for a node that has succeeded.
Json node_row(const std::string& name, bool is_up, const std::string& failure) {
  return {{"node", name}, {"is_up", is_up}, {"failure", failure}};
}

// The pool replicates the settings, and a node that is down gets them when it returns.
Json connection_rows(const Services& services) {
  Json rows = Json::array();
  for (const Pool::Node& node : services.pool.others())
    rows.push_back(node_row(node.name(), node.is_connected, ""));
  rows.push_back(node_row("localhost", true, ""));
  return Json{{"nodes", std::move(rows)}};
}

/// Describes this node's webhooks whose last post has failed.
std::string delivery_failures(const Services& services) {
  std::string failures;
  for (const Webhook& webhook : services.cluster.state().settings.webhooks)
    if (const std::string failure = services.webhooks.failure_of(webhook.url); !failure.empty())
      failures += (failures.empty() ? "" : "; ") + without_password(webhook.url) + ": " + failure;
  return failures;
}

/// Like connection_rows(), with the failed deliveries of each node. Suspends.
Json delivery_rows(Services& services) {
  const auto request = local_request(cli_protocol::op::events_status, Json::object());
  Json rows(parallel(services.pool.others(), [&](const Pool::Node& node) {
    Json row = node_row(node.name(), node.is_connected, "");
    if (!node.is_connected) return row;
    const auto reply = services.pool.ask(node, request, std::chrono::seconds(5));
    row["delivery_failure"] = reply ? text_in(reply->data, "delivery_failure")
                                    : "the node does not reply: " + describe(reply.error());
    return row;
  }));
  rows.push_back(node_row("localhost", true, ""));
  rows.back()["delivery_failure"] = delivery_failures(services);
  return Json{{"nodes", std::move(rows)}};
}

Outcome<Json> events_status(Services& services, const Fields& fields) {
  const bool asks_peers = fields.text("action").value_or("") == "deliveries";
  Json data = asks_peers ? delivery_rows(services) : connection_rows(services);
  data["delivery_failure"] = delivery_failures(services);
  const PoolSettings& settings = services.cluster.state().settings;
  data["webhooks"] = Json::array();
  for (const Webhook& webhook : settings.webhooks)
    data["webhooks"].push_back(without_password(webhook.url));
  data["options"] = event_options_of(settings);
  return data;
}

Outcome<Webhook> read_webhook(const Fields& fields) {
  Webhook webhook;
  TRY(webhook.url, fields.text("url"));
  webhook.token = fields.text("token").value_or("");
  webhook.secret = fields.text("secret").value_or("");
  if (const Result<Void> valid = check_url(webhook.url); !valid)
    return refuse(valid.error().detail);
  TRY_VOID(check_credentials(webhook));
  return webhook;
}

Outcome<Json> change_webhook(Services& services, const Fields& fields) {
  TRY(const std::string action, fields.text("action"));
  ChangeWebhook command{.action = action,
                        .sets_token = fields.text("token").has_value(),
                        .sets_secret = fields.text("secret").has_value()};
  if (action == "delete") {
    TRY(command.webhook.url, fields.text("url"));
  } else {
    TRY(command.webhook, read_webhook(fields));
  }
  TRY_VOID(services.cluster.commit(command));
  return connection_rows(services);
}

Outcome<Json> set_event_option(Services& services, const Fields& fields) {
  SetEventOption command;
  TRY(command.name, fields.text("name"));
  TRY(command.value, fields.text("value"));
  TRY_VOID(services.cluster.commit(command));
  return connection_rows(services);
}

// Without a token and a secret, the test uses those of the webhook with that URL.
Outcome<Json> test_webhook_here(Services& services, const Fields& fields) {
  TRY(Webhook webhook, read_webhook(fields));
  const ClusterState& state = services.cluster.state();
  const auto known = std::ranges::find(state.settings.webhooks, webhook.url, &Webhook::url);
  if (known != state.settings.webhooks.end() && webhook.token.empty() && webhook.secret.empty())
    webhook = *known;
  const std::int64_t now_s = services.lane.wall_time().sec;
  const NodeEvent event{.time_s = now_s, .name = "TEST", .fields = {}};
  const Result<Void> posted = HttpClient(services.settings.webhook_http)
                                  .post(webhook_post(webhook, state.node, event, now_s));
  if (!posted) return refuse(posted.error().detail);
  return Json::object();
}

Outcome<Json> test_webhook(Services& services, const Fields& fields) {
  TRY(const Webhook webhook, read_webhook(fields));
  const auto request =
      local_request(cli_protocol::op::events_test_here,
                    {{"url", webhook.url}, {"token", webhook.token}, {"secret", webhook.secret}});
  Json rows(parallel(services.pool.others(), [&](const Pool::Node& node) {
    if (!node.is_connected) return node_row(node.name(), false, "");
    const auto reply = services.pool.ask(node, request, std::chrono::seconds(20));
    return node_row(node.name(), true, reply ? reply->op_errstr : describe(reply.error()));
  }));
  const Outcome<Json> here = test_webhook_here(services, fields);
  rows.push_back(node_row("localhost", true, here ? "" : here.error().text));
  return Json{{"nodes", std::move(rows)}};
}

}  // namespace

OperationGroups Notifications::operations() const {
  static constexpr Operation list[] = {
      {cli_protocol::op::events_status, events_status, Access::inspect, false},
      {cli_protocol::op::events_webhook, change_webhook, Access::change, true},
      {cli_protocol::op::events_option, set_event_option, Access::change, true},
      {cli_protocol::op::events_test, test_webhook, Access::inspect, false},
      {cli_protocol::op::events_test_here, test_webhook_here, Access::inspect, false},
  };
  return {list};
}

}  // namespace ashlar::glusterd
