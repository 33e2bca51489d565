// State transitions of webhooks and of the options of gluster-eventsapi.
#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "glusterd/state/apply.h"
#include "volfiles/option_value.h"

namespace ashlar::glusterd {
namespace {

/// Returns the form in which GlusterFS shows the value, or nothing if it is invalid.
std::optional<std::string> stored_event_option(const std::string& name, const std::string& value) {
  if (name == "disable-events-log") {
    const std::optional<bool> is_on = parse_boolean(value);
    if (is_on) return *is_on ? "True" : "False";
  } else if (name == "port") {
    const std::int64_t port = parse_integer(value).value_or(0);
    if (port > 0 && port <= UINT16_MAX) return std::to_string(port);
  } else if (value == "DEBUG" || value == "INFO" || value == "WARNING" || value == "ERROR") {
    return value;
  }
  return std::nullopt;
}

}  // namespace

std::map<std::string, std::string> event_options_of(const PoolSettings& settings) {
  std::map<std::string, std::string> options = settings.event_options;
  options.insert({{"log-level", "INFO"}, {"port", "55555"}, {"disable-events-log", "False"}});
  return options;
}

// A token goes into an HTTP header as it is.
Outcome<Void> check_credentials(const Webhook& webhook) {
  constexpr std::size_t bytes_max = 4096;
  const auto is_printable = [](char c) { return c >= ' ' && c <= '~'; };
  if (std::max(webhook.token.size(), webhook.secret.size()) <= bytes_max &&
      std::ranges::all_of(webhook.token, is_printable) &&
      std::ranges::all_of(webhook.secret, is_printable))
    return Void{};
  return refuse("a token or a secret may have up to 4096 printable ASCII characters");
}

Outcome<Change> apply_command(ClusterState& state, const ChangeWebhook& command) {
  std::vector<Webhook>& webhooks = state.settings.webhooks;
  const auto found = std::ranges::find(webhooks, command.webhook.url, &Webhook::url);
  if (command.action == "add") {
    if (found != webhooks.end()) return refuse("Webhook already exists", EEXIST);
    if (webhooks.size() >= webhooks_max)
      return refuse(fmt::format("a pool may have {} webhooks; delete one first", webhooks_max));
    webhooks.push_back(command.webhook);
  } else if (command.action != "modify" && command.action != "delete") {
    return refuse("a webhook can be added, modified or deleted");
  } else if (found == webhooks.end()) {
    return refuse("Webhook does not exists", ENOENT);
  } else if (command.action == "delete") {
    webhooks.erase(found);
  } else {
    if (command.sets_token) found->token = command.webhook.token;
    if (command.sets_secret) found->secret = command.webhook.secret;
  }
  return Change{.settings = true};
}

Outcome<Change> apply_command(ClusterState& state, const SetEventOption& command) {
  std::map<std::string, std::string>& options = state.settings.event_options;
  if (command.name == "all" && command.value.empty()) {
    options.clear();
  } else if (!event_options_of(state.settings).contains(command.name)) {
    return refuse("Invalid Config item", EINVAL);
  } else if (command.value.empty()) {
    options.erase(command.name);
  } else if (const auto value = stored_event_option(command.name, command.value)) {
    options[command.name] = *value;
  } else {
    return refuse(fmt::format("'{}' is not a valid value of {}", command.value, command.name),
                  EINVAL);
  }
  return Change{.settings = true};
}

}  // namespace ashlar::glusterd
