// Handlers of gluster console.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "glusterd/commands/checks/service_port.h"
#include "glusterd/commands/reporting.h"
#include "glusterd/console/access.h"
#include "glusterd/console/listener.h"
#include "glusterd/state/json_text.h"
#include "protocol/cli_protocol.h"
#include "rpc/tls/https_identity.h"
#include "rpc/tls/tls.h"

namespace ashlar::glusterd {
namespace {

constexpr std::uint16_t default_console_port = 9714;

// --- Status -------------------------------------------------------------------------------------

Json unserved_console(const std::string& reason) {
  return {{"fingerprint", ""}, {"failure", reason}};
}

Outcome<Json> report_console(Services& services, const Fields& fields) {
  TRY(const std::int64_t port, fields.number("port"));
  const ConsoleListener& listener = services.feature<ConsoleListener>();
  if (!listener.failure().empty()) return unserved_console(listener.failure());
  if (listener.port() != port) return unserved_console("it is still starting");
  const Result<std::string> fingerprint =
      offload([&] { return certificate_fingerprint(console_certificate_path(services.settings)); });
  if (!fingerprint) return unserved_console(describe(fingerprint.error()));
  return Json{{"fingerprint", *fingerprint}, {"failure", ""}};
}

/// Returns a row for each node. It waits up to `wait` for connected nodes to serve. Suspends.
std::vector<Json> console_nodes(Services& services, std::uint16_t port, Nanos wait) {
  std::vector<Pool::Node> nodes;
  if (port != 0) nodes = all_nodes(services);
  std::ranges::sort(nodes, {}, &Pool::Node::name);
  const Nanos end = services.lane.now() + wait;
  return parallel(nodes, [&](const Pool::Node& node) {
    const auto ask = [&] {
      return service_on(services, node, cli_protocol::op::console_node, {{"port", port}},
                        unserved_console(""));
    };
    Json row = ask();
    while (node.is_connected && !text_in(row, "failure").empty() && services.lane.now() < end &&
           this_fiber::sleep_for(std::chrono::milliseconds(100)) != Wake::canceled)
      row = ask();
    const std::string host = node.name();
    row["node"] = host;
    row["url"] = fmt::format("https://{}:{}/", host.contains(':') ? "[" + host + "]" : host, port);
    return row;
  });
}

Json console_token_row(const ConsoleToken& token) {
  return {{"name", token.name}, {"role", console_role_name(token.is_operator)}};
}

Outcome<Json> console_status(Services& services, const Fields&) {
  const ConsoleSettings console = services.cluster.state().settings.console;
  Json tokens = Json::array();
  for (const ConsoleToken& token : console.tokens) tokens.push_back(console_token_row(token));
  return Json{{"is_enabled", console.is_enabled()},
              {"nodes", console_nodes(services, console.port, {})},
              {"tokens", std::move(tokens)}};
}

// --- Changes ------------------------------------------------------------------------------------

/// A token with the secret that only the reply contains.
struct NewConsoleToken {
  NewConsoleToken(std::string name, bool is_operator)
      : token{std::move(name), console_token_digest(secret), is_operator} {}
  Json row() const {
    Json row = console_token_row(token);
    row["token"] = secret;
    return row;
  }

  std::string secret = make_secret();
  ConsoleToken token;
};

Outcome<std::uint16_t> chosen_console_port(const Services& services, const Fields& fields) {
  const PoolSettings& settings = services.cluster.state().settings;
  TRY(std::int64_t port, fields.number("port"));
  if (port == 0)
    port = settings.console.is_enabled() ? settings.console.port : default_console_port;
  TRY_VOID(check_service_port(services.settings, port));
  for (const auto& [volume, gateway] : settings.s3_gateways)
    if (gateway.port == port)
      return refuse(fmt::format("the S3 gateway of volume {} uses port {}; choose another port",
                                volume, port));
  return static_cast<std::uint16_t>(port);
}

Outcome<Json> enable_console(Services& services, const Fields& fields) {
  TRY(const std::uint16_t port, chosen_console_port(services, fields));
  const NewConsoleToken first[] = {{"viewer", false}, {"operator", true}};
  TRY_VOID(services.cluster.commit(
      SwitchConsole{.port = port, .first_tokens = {first[0].token, first[1].token}}));
  Json tokens = Json::array();
  for (const NewConsoleToken& one : first)
    if (std::ranges::count(services.cluster.state().settings.console.tokens, one.token) > 0)
      tokens.push_back(one.row());
  return Json{{"is_enabled", true},
              {"nodes", console_nodes(services, port, std::chrono::seconds(4))},
              {"tokens", std::move(tokens)}};
}

/// A node that is cut off from the pool keeps serving with the settings that it has.
Json note_about_absent_consoles(const Services& services, std::string_view consequence) {
  std::vector<std::string> names;
  for (const Pool::Node& node : services.pool.others())
    if (!node.is_connected) names.push_back(node.name());
  return {{"note", names.empty() ? ""
                                 : fmt::format("These nodes {} until they are connected again: {}",
                                               consequence, fmt::join(names, ", "))}};
}

Outcome<Json> disable_console(Services& services, const Fields&) {
  TRY_VOID(services.cluster.commit(SwitchConsole{}));
  return note_about_absent_consoles(services, "keep serving the console");
}

Outcome<Json> add_console_token(Services& services, const Fields& fields) {
  TRY(const std::string name, fields.text("name"));
  TRY(const bool is_operator, fields.boolean("operator"));
  const NewConsoleToken added(name, is_operator);
  TRY_VOID(services.cluster.commit(AddConsoleToken{added.token}));
  return added.row();
}

Outcome<Json> remove_console_token(Services& services, const Fields& fields) {
  TRY(const std::string name, fields.text("name"));
  TRY_VOID(services.cluster.commit(RemoveConsoleToken{name}));
  return note_about_absent_consoles(services, "accept the token for reading");
}

}  // namespace

OperationGroups ConsoleListener::operations() const {
  namespace op = cli_protocol::op;
  static constexpr Operation list[] = {
      {op::console_enable, enable_console, Access::change, true},
      {op::console_disable, disable_console, Access::change, true},
      {op::console_add_token, add_console_token, Access::change, true},
      {op::console_remove_token, remove_console_token, Access::change, true},
      {op::console_status, console_status, Access::inspect, false},
      {op::console_node, report_console, Access::inspect, false},
  };
  return {list};
}

}  // namespace ashlar::glusterd
