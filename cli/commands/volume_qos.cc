// The command volume qos, and the text and XML of its lists.
#include <fmt/format.h>

#include <cstdint>
#include <span>
#include <string>

#include "cli/commands/command.h"
#include "cli/commands/patterns.h"
#include "cli/render/document.h"
#include "cli/render/fields.h"
#include "cli/render/render.h"
#include "cli/render/show.h"
#include "cli/shell/words.h"

namespace ashlar::cli {
namespace {

Parsed parse_qos(Session&, Args args) {
  if (args.size() == 2 && args[1] == "list")
    return request(cli_protocol::op::volume_qos_list, {{"volname", args[0]}});
  if (args.size() == 2 && args[1] == "status")
    return request(cli_protocol::op::volume_qos_status, {{"volname", args[0]}});
  if (args.size() < 4 || (args[1] != "set" && args[1] != "remove"))
    return std::unexpected(Refusal::usage());
  return request(cli_protocol::op::volume_qos, {{"volname", args[0]},
                                                {"is_removal", args[1] == "remove"},
                                                {"words", Words(args.begin() + 2, args.end())}});
}

std::string qos_list_text(const nlohmann::json& data) {
  constexpr auto row = "{:<23} {:<7} {:<10} {}\n";
  std::string out = fmt::format(row, "WHO", "WEIGHT", "IOPS", "BANDWIDTH");
  for (const nlohmann::json& rule : list(data, "rules")) {
    const std::int64_t iops = number(rule, "iops");
    out += fmt::format(
        row, text(rule, "who"), number(rule, "weight"), iops > 0 ? std::to_string(iops) : "-",
        number(rule, "bandwidth") > 0 ? human_size(real(rule, "bandwidth")) + "/s" : "-");
  }
  return out;
}

std::string qos_status_text(const nlohmann::json& data) {
  constexpr auto row = "{:<31} {:<23} {:<8} {:<12} {}\n";
  std::string out = fmt::format(row, "BRICK", "WHO", "IOPS", "BANDWIDTH", "DELAYED");
  for (const nlohmann::json& rule : list(data, "rules"))
    out += fmt::format(row, text(rule, "brick"), text(rule, "who"), number(rule, "iops"),
                       human_size(real(rule, "bandwidth")) + "/s",
                       fmt::format("{}%", number(rule, "delayed_percent")));
  for (const nlohmann::json& brick : list(data, "silent_bricks"))
    out += fmt::format("{:<31} is offline, or has run since before an upgrade\n", as_text(brick));
  return out;
}

Element qos_xml(const Reply& reply, bool is_status) {
  Element body("volQos", {"rule", "silentBrick"});
  for (const nlohmann::json& rule : list(reply.data, "rules")) {
    Element& item = body.group("rule");
    if (is_status) item.add("brick", text(rule, "brick"));
    item.add("who", text(rule, "who"));
    if (!is_status) item.add("weight", number(rule, "weight"));
    item.add("iops", number(rule, "iops"));
    item.add("bandwidth", number(rule, "bandwidth"));
    if (is_status) item.add("delayedPercent", number(rule, "delayed_percent"));
  }
  for (const nlohmann::json& brick : field(reply.data, "silent_bricks"))
    body.add("silentBrick", as_text(brick));
  return body;
}

Output show_qos(const Exchange& exchange) {
  if (exchange.failed() || exchange.request.op == cli_protocol::op::volume_qos)
    return show_message(exchange, failed_line("volume qos", exchange.reply));
  const bool is_status = exchange.request.op == cli_protocol::op::volume_qos_status;
  if (exchange.xml) return document(exchange.reply, qos_xml(exchange.reply, is_status));
  const nlohmann::json& data = exchange.reply.data;
  return success(is_status ? qos_status_text(data) : qos_list_text(data));
}

}  // namespace

std::span<const Command> volume_qos_commands() {
  static constexpr Command commands[] = {
      {.words = "volume qos", .usage = pattern::volume_qos, .parse = parse_qos, .show = show_qos},
  };
  return commands;
}

}  // namespace ashlar::cli
