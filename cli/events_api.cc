// Parses the command line of gluster-eventsapi, calls glusterd, and prints a table or JSON.
#include "cli/events_api.h"

#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstddef>
#include <expected>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "cli/commands/command.h"
#include "cli/commands/help.h"
#include "cli/render/fields.h"

namespace ashlar::cli {
namespace {

namespace op = cli_protocol::op;

namespace events_exit {
constexpr int failed = 1, usage = 2, all_nodes_failed = 3, some_nodes_failed = 4,
              webhook_exists = 5, no_such_webhook = 6, invalid_option = 7;
}

constexpr std::string_view events_usage = R"(usage: gluster-eventsapi COMMAND [--json]

  status                                    list the webhooks, and the failures on each node
  webhook-add URL [-t TOKEN] [-s SECRET]    post all events to URL
  webhook-mod URL [-t TOKEN] [-s SECRET]    change the token or the secret
  webhook-del URL                           stop posting to URL
  webhook-test URL [-t TOKEN] [-s SECRET]   post a test event from every node
  config-get [--name NAME]                  show options
  config-set NAME VALUE                     set an option
  config-reset {NAME|all}                   restore the default
  sync, reload                              list the nodes; changes need neither

-t is --bearer_token, and -s is --secret. The value - is read from standard input.
)";

/// operands  the names of the arguments in the request
/// column    the heading of the table's last column
struct EventsCommand {
  std::string_view word, operation;
  const char* action;
  std::vector<const char*> operands;
  std::vector<std::string_view> options;
  const char* column;
};

const EventsCommand* find_events_command(std::string_view word) {
  static const std::vector<EventsCommand> commands = {
      {"status", op::events_status, "deliveries", {}, {}, "GLUSTEREVENTSD STATUS"},
      {"sync", op::events_status, "", {}, {}, "SYNC STATUS"},
      {"reload", op::events_status, "", {}, {}, "RELOAD STATUS"},
      {"config-get", op::events_status, "", {}, {"name"}, ""},
      {"config-set", op::events_option, "", {"name", "value"}, {}, "SYNC STATUS"},
      {"config-reset", op::events_option, "", {"name"}, {}, "SYNC STATUS"},
      {"webhook-add", op::events_webhook, "add", {"url"}, {"token", "secret"}, "SYNC STATUS"},
      {"webhook-mod", op::events_webhook, "modify", {"url"}, {"token", "secret"}, "SYNC STATUS"},
      {"webhook-del", op::events_webhook, "delete", {"url"}, {}, "SYNC STATUS"},
      {"webhook-test", op::events_test, "", {"url"}, {"token", "secret"}, "WEBHOOK STATUS"},
  };
  const auto found = std::ranges::find(commands, word, &EventsCommand::word);
  return found == commands.end() ? nullptr : &*found;
}

/// Returns the arguments of the request, or what is wrong with the words.
std::expected<Json, std::string> read_events_arguments(const EventsCommand& command, Args words,
                                                       Console& console) {
  Json args = {{"action", command.action}, {"value", ""}};
  std::size_t operands = 0;
  for (std::size_t i = 0; i < words.size(); ++i) {
    const std::string& word = words[i];
    if (word == "--json") continue;
    if (!word.starts_with('-')) {
      if (operands == command.operands.size()) return std::unexpected("too many arguments");
      args[command.operands[operands++]] = word;
      continue;
    }
    const std::size_t equals = word.find('=');
    const std::string flag = word.substr(0, equals);
    const char* name = flag == "-t" || flag == "--bearer_token" ? "token"
                       : flag == "-s" || flag == "--secret"     ? "secret"
                       : flag == "--name"                       ? "name"
                                                                : "";
    if (std::ranges::find(command.options, std::string_view(name)) == command.options.end())
      return std::unexpected(fmt::format("{} has no option {}", command.word, flag));
    if (equals == std::string::npos && ++i == words.size())
      return std::unexpected(fmt::format("{} needs a value", flag));
    std::optional<std::string> value =
        equals == std::string::npos ? words[i] : word.substr(equals + 1);
    if (value == "-") {
      value = console.ask("");
      if (value && value->ends_with('\r')) value->pop_back();
    }
    if (!value) return std::unexpected(fmt::format("standard input has no value for {}", flag));
    args[name] = *value;
  }
  if (operands < command.operands.size()) return std::unexpected("an argument is missing");
  return args;
}

using TableRows = std::vector<std::vector<std::string>>;

/// The first row is the heading. Columns after the first `centered` are right-aligned.
std::string boxed_table(const TableRows& rows, std::size_t centered) {
  std::vector<std::size_t> widths(rows.front().size());
  for (const auto& row : rows)
    for (std::size_t i = 0; i < row.size(); ++i) widths[i] = std::max(widths[i], row[i].size());
  std::string rule = "+";
  for (const std::size_t width : widths) rule += std::string(width + 2, '-') + '+';
  rule += '\n';
  std::string table = rule;
  for (const auto& row : rows) {
    for (std::size_t i = 0; i < row.size(); ++i) {
      const std::size_t spare = widths[i] - row[i].size();
      const std::size_t left = i < centered ? spare / 2 + (spare & widths[i] & 1) : spare;
      table += fmt::format("| {}{:<{}} ", std::string(left, ' '), row[i], widths[i] - left);
    }
    table += "|\n";
    if (&row == &rows.front()) table += rule;
  }
  return table + rule;
}

Output events_failure(bool is_json, const std::string& reason, int exit_code) {
  const std::string shown =
      is_json ? cli_protocol::to_text({{"output", nullptr}, {"error", reason}}) : reason;
  return {.out = "", .err = shown + '\n', .exit_code = exit_code};
}

std::string events_json(Json output) {
  return cli_protocol::to_text({{"output", std::move(output)}, {"error", ""}}) + '\n';
}

Output show_event_options(const Json& options, const std::string& wanted, bool is_json) {
  TableRows rows = {{"NAME", "VALUE"}};
  Json shown = Json::object();
  for (const char* name : {"log-level", "port", "disable-events-log"}) {
    if (!wanted.empty() && wanted != name) continue;
    rows.push_back({std::string(name), text(options, name)});
    shown[name] = text(options, name);
  }
  if (shown.empty())
    return events_failure(is_json, "Invalid Config item", events_exit::invalid_option);
  return {.out = is_json ? events_json(std::move(shown)) : boxed_table(rows, 2), .err = ""};
}

Output show_event_nodes(const EventsCommand& command, const Json& data, bool is_json) {
  std::string key = command.column;  // "SYNC STATUS" is sync_status in JSON
  for (char& c : key) c = c == ' ' ? '_' : static_cast<char>(c - 'A' + 'a');
  TableRows rows = {{"NODE", "NODE STATUS", command.column}};
  Json nodes = Json::array();
  std::size_t failures = 0;
  for (const Json& node : list(data, "nodes")) {
    std::string failure = flag(node, "is_up") ? text(node, "failure") : "N/A";
    if (!failure.empty()) ++failures;
    // As in GlusterFS, a webhook that fails does not change the exit status.
    if (failure.empty()) failure = optional_text(node, "delivery_failure");
    rows.push_back({text(node, "node"), flag(node, "is_up") ? "UP" : "DOWN",
                    failure.empty() ? "OK" : "NOT OK: " + failure});
    nodes.push_back(
        {{"node", rows.back()[0]}, {"node_status", rows.back()[1]}, {key, rows.back()[2]}});
  }
  Output shown{.out = boxed_table(rows, 1), .err = ""};
  if (failures > 0)
    shown.exit_code =
        failures == nodes.size() ? events_exit::all_nodes_failed : events_exit::some_nodes_failed;
  if (command.word == "status") {
    std::string urls;
    for (const Json& url : list(data, "webhooks")) urls += '\n' + as_text(url);
    shown.out = fmt::format("Webhooks: {}\n\n{}", urls.empty() ? "None" : urls, shown.out);
    nodes = {{"webhooks", list(data, "webhooks")}, {"data", std::move(nodes)}};
  }
  if (is_json) shown.out = events_json(std::move(nodes));
  return shown;
}

Output run_events_command(const EventsCommand& command, const Json& args, bool is_json,
                          Server& server) {
  // cmd_history.log gets only the command's name, because even a URL can contain a secret.
  const Result<Reply> reply = server.call({.op = std::string(command.operation),
                                           .args = args,
                                           .command = fmt::format("eventsapi {}", command.word)},
                                          std::chrono::seconds(120));
  if (!reply)
    return events_failure(is_json,
                          fmt::format("cannot reach glusterd: {}; is it running, and are you root?",
                                      describe(reply.error())),
                          events_exit::failed);
  if (reply->op_ret != 0)
    return events_failure(
        is_json, reply->op_errstr.empty() ? "only root may run this command" : reply->op_errstr,
        reply->op_errno == EEXIST   ? events_exit::webhook_exists
        : reply->op_errno == ENOENT ? events_exit::no_such_webhook
        : reply->op_errno == EINVAL ? events_exit::invalid_option
                                    : events_exit::failed);
  const std::string name = optional_text(args, "name");
  if (command.word == "config-get")
    return show_event_options(object(reply->data, "options"), name, is_json);
  Output shown = show_event_nodes(command, reply->data, is_json);
  if (command.word == "config-set" && name != "disable-events-log")
    shown.err = fmt::format("Note: {} has no effect. glusterd sends the events itself.\n", name);
  return shown;
}

Output events_output(Args arguments, const Environment& environment) {
  const auto has = [&](const char* word) {
    return std::ranges::find(arguments, word) != arguments.end();
  };
  if (has("-h") || has("--help")) return {.out = std::string(events_usage), .err = ""};
  if (!arguments.empty() && arguments[0] == "--version")
    return show_information(Options::Show::version);
  const EventsCommand* command = arguments.empty() ? nullptr : find_events_command(arguments[0]);
  if (command == nullptr)
    return {.out = "", .err = std::string(events_usage), .exit_code = events_exit::usage};
  const auto args = read_events_arguments(*command, arguments.subspan(1), environment.console);
  if (!args)
    return events_failure(has("--json"), args.error() + "; see 'gluster-eventsapi --help'",
                          events_exit::usage);
  try {
    return run_events_command(*command, *args, has("--json"), *environment.connect(Options{}));
  } catch (const BadReply& bad) {
    return events_failure(has("--json"),
                          fmt::format("cannot show glusterd's answer: {}", bad.what()),
                          events_exit::failed);
  }
}

}  // namespace

int run_events_api(std::span<const std::string> arguments, const Environment& environment) {
  const Output output = events_output(arguments, environment);
  environment.console.out(output.out);
  environment.console.err(output.err);
  return output.exit_code;
}

}  // namespace ashlar::cli
