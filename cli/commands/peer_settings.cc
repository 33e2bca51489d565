// The commands that change and list the settings of single nodes.
#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <string>
#include <utility>

#include "cli/commands/command.h"
#include "cli/commands/patterns.h"
#include "cli/render/document.h"
#include "cli/render/fields.h"
#include "cli/render/show.h"
#include "protocol/cli_protocol.h"

namespace ashlar::cli {
namespace {

Parsed parse_peer_label(Session&, Args args) {
  if (args.empty()) return request(cli_protocol::op::peer_labels);
  if (args.size() < 2) return std::unexpected(Refusal::usage());
  Json labels = Json::array();
  for (const std::string& word : args.subspan(1)) {
    const std::size_t equals = word.find('=');
    if (equals == std::string::npos) return std::unexpected(Refusal::usage());
    const std::string key = word.substr(0, equals);
    if (std::ranges::any_of(labels, [&](const Json& one) { return text(one, "key") == key; }))
      return std::unexpected(Refusal::usage(fmt::format("{} is given twice", key)));
    labels.push_back({{"key", key}, {"value", word.substr(equals + 1)}});
  }
  return request(cli_protocol::op::peer_label,
                 {{"hostname", args[0]}, {"labels", std::move(labels)}});
}

Output xml_peer_labels(const Reply& reply) {
  Element body("peerLabels", {"peer"});
  for (const Json& node : list(reply.data, "nodes")) {
    Element& item = body.group("peer");
    for (const char* name : {"uuid", "hostname", "rack", "zone"}) item.add(name, text(node, name));
    item.add("maintenance", flag(node, "maintenance"));
  }
  return document(reply, std::move(body));
}

Output text_peer_labels(const Json& nodes) {
  const auto width = [&](const char* name, std::size_t least) {
    for (const Json& node : nodes) least = std::max(least, text(node, name).size());
    return least;
  };
  const std::size_t host = width("hostname", 4), rack = width("rack", 4), zone = width("zone", 4);
  std::string lines = fmt::format("{:<{}}  {:<{}}  {:<{}}  MAINTENANCE\n", "NODE", host, "RACK",
                                  rack, "ZONE", zone);
  for (const Json& node : nodes) {
    const auto label = [&](const char* name) {
      return text(node, name).empty() ? std::string("-") : text(node, name);
    };
    lines +=
        fmt::format("{:<{}}  {:<{}}  {:<{}}  {}\n", text(node, "hostname"), host, label("rack"),
                    rack, label("zone"), zone, flag(node, "maintenance") ? "on" : "off");
  }
  return success(lines);
}

Output show_peer_label(const Exchange& exchange) {
  const Reply& reply = exchange.reply;
  if (exchange.request.op == cli_protocol::op::peer_labels && !exchange.failed())
    return exchange.xml ? xml_peer_labels(reply) : text_peer_labels(list(reply.data, "nodes"));
  return show_simple(exchange, {"peer label", "peerLabel", "success", ""});
}

Parsed parse_peer_maintenance(Session&, Args args) {
  if (args.size() != 2 || (args[1] != "on" && args[1] != "off"))
    return std::unexpected(Refusal::usage());
  return request(cli_protocol::op::peer_maintenance,
                 {{"hostname", args[0]}, {"on", args[1] == "on"}});
}

Output show_peer_maintenance(const Exchange& exchange) {
  return show_simple(exchange, {"peer maintenance", "peerMaintenance", "success", ""});
}

Parsed parse_peer_rename(Session&, Args args) {
  if (args.size() != 2) return std::unexpected(Refusal::usage());
  return request(cli_protocol::op::peer_rename, {{"hostname", args[0]}, {"new_hostname", args[1]}});
}

Output show_peer_rename(const Exchange& exchange) {
  return show_simple(exchange, {"peer rename", "peerRename", "success", ""});
}

}  // namespace

std::span<const Command> peer_setting_commands() {
  static constexpr Command commands[] = {
      {.words = "peer label",
       .usage = pattern::peer_label,
       .parse = parse_peer_label,
       .show = show_peer_label},
      {.words = "peer maintenance",
       .usage = pattern::peer_maintenance,
       .parse = parse_peer_maintenance,
       .show = show_peer_maintenance},
      {.words = "peer rename",
       .usage = pattern::peer_rename,
       .parse = parse_peer_rename,
       .show = show_peer_rename},
  };
  return commands;
}

}  // namespace ashlar::cli
