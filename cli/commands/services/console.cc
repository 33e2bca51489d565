// The command console, and the text and XML of its replies.
#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <span>
#include <string>

#include "cli/commands/arguments.h"
#include "cli/commands/command.h"
#include "cli/commands/patterns.h"
#include "cli/render/document.h"
#include "cli/render/fields.h"
#include "cli/render/show.h"
#include "protocol/cli_protocol.h"

namespace ashlar::cli {
namespace {

namespace op = cli_protocol::op;

Parsed parse_console(Session&, Args args) {
  if (args.size() == 1 && args[0] == "status") return request(op::console_status);
  if (args.size() == 1 && args[0] == "disable") return request(op::console_disable);
  if (args.size() == 1 && args[0] == "enable") return request(op::console_enable, {{"port", 0}});
  if (args.size() != 3 || args[0] != "enable" || args[1] != "port")
    return std::unexpected(Refusal::usage());
  const std::int64_t port = parse_count(args[2], UINT16_MAX).value_or(0);
  if (port == 0)
    return std::unexpected(Refusal::usage("The port must be a number from 1 to 65535"));
  return request(op::console_enable, {{"port", port}});
}

Parsed parse_console_token(Session&, Args args) {
  if (args.size() == 3 && args[0] == "add" && (args[2] == "read-only" || args[2] == "operator"))
    return request(op::console_add_token, {{"name", args[1]}, {"operator", args[2] == "operator"}});
  if (args.size() == 2 && args[0] == "remove")
    return request(op::console_remove_token, {{"name", args[1]}});
  return std::unexpected(Refusal::usage());
}

void add_console_token_xml(Element& parent, const Json& token) {
  Element& item = parent.group("token");
  for (const char* name : {"name", "role"}) item.add(name, text(token, name));
  if (token.contains("token")) item.add("secret", text(token, "token"));
}

Output console_xml(const Exchange& exchange) {
  const Json& data = exchange.reply.data;
  if (data.contains("note")) {
    Element root = envelope(exchange.reply);
    root.add("note", text(data, "note"));
    return document(std::move(root));
  }
  Element body("console", {"node", "token"});
  if (exchange.request.op == op::console_add_token) {
    add_console_token_xml(body, data);
    return document(exchange.reply, std::move(body));
  }
  body.add("enabled", flag(data, "is_enabled"));
  for (const Json& node : list(data, "nodes")) {
    Element& item = body.group("node");
    item.add("hostname", text(node, "node"));
    for (const char* name : {"url", "fingerprint", "failure"}) item.add(name, text(node, name));
  }
  for (const Json& token : list(data, "tokens")) add_console_token_xml(body, token);
  return document(exchange.reply, std::move(body));
}

std::string console_tables(const Json& data) {
  std::size_t url_width = 0, name_width = 4;
  for (const Json& node : list(data, "nodes"))
    url_width = std::max(url_width, text(node, "url").size());
  std::string lines = flag(data, "is_enabled")
                          ? fmt::format("{:<{}}  SHA-256 OF THE CERTIFICATE\n", "URL", url_width)
                          : "The console is disabled.\n";
  for (const Json& node : list(data, "nodes"))
    lines += fmt::format("{:<{}}  {}\n", text(node, "url"), url_width,
                         text(node, "failure").empty() ? text(node, "fingerprint")
                                                       : "offline: " + shown_name(node, "failure"));
  const Json& tokens = list(data, "tokens");
  if (tokens.empty()) return lines;
  for (const Json& token : tokens) name_width = std::max(name_width, text(token, "name").size());
  const bool are_new = tokens.front().contains("token");
  const auto row = [&](std::string_view name, std::string_view role, std::string_view secret) {
    return are_new ? fmt::format("{:<{}}  {:<9}  {}\n", name, name_width, role, secret)
                   : fmt::format("{:<{}}  {}\n", name, name_width, role);
  };
  lines += "\n" + row("NAME", "ROLE", "TOKEN");
  for (const Json& token : tokens)
    lines += row(text(token, "name"), text(token, "role"), optional_text(token, "token"));
  return are_new ? lines + "\nSave these tokens. No command shows them again.\n" : lines;
}

Output show_console(const Exchange& exchange) {
  if (exchange.failed()) return show_message(exchange, failed_line("console", exchange.reply));
  if (exchange.xml) return console_xml(exchange);
  const Json& data = exchange.reply.data;
  if (exchange.request.op == op::console_add_token)
    return success(fmt::format("Token: {}\n", text(data, "token")));
  if (!data.contains("note")) return success(console_tables(data));
  const std::string& note = text(data, "note");
  return success("console: success\n" + (note.empty() ? note : note + "\n"));
}

}  // namespace

std::span<const Command> console_commands() {
  static constexpr Command commands[] = {
      {.words = "console", .usage = pattern::console, .parse = parse_console, .show = show_console},
      {.words = "console token",
       .usage = pattern::console_token,
       .parse = parse_console_token,
       .show = show_console},
  };
  return commands;
}

}  // namespace ashlar::cli
