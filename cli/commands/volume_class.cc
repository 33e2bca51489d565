// The command volume class, and the text and XML of its list and status.
#include <fmt/format.h>

#include <span>
#include <string>

#include "cli/commands/arguments.h"
#include "cli/commands/command.h"
#include "cli/commands/patterns.h"
#include "cli/render/document.h"
#include "cli/render/fields.h"
#include "cli/render/rebalance.h"
#include "cli/render/render.h"
#include "cli/render/show.h"
#include "cli/shell/words.h"
#include "core/text/units.h"

namespace ashlar::cli {
namespace {

/// Returns the fields of the request for the words after the volume's name.
std::expected<nlohmann::json, Refusal> parse_class_change(const std::string& verb, Args rest) {
  using Fields = nlohmann::json;
  const std::size_t needed = verb == "set" ? 2 : 1;
  const bool force = rest.size() == needed + 1 && rest.back() == "force";
  if ((verb == "set" || verb == "unset") && (rest.size() == needed || force))
    return Fields{{"action", verb},
                  {"path", rest[0]},
                  {"class", verb == "set" ? rest[1] : ""},
                  {"force", force}};
  if (verb == "start" && (rest.empty() || (rest.size() == 1 && rest[0] == "dry-run")))
    return Fields{{"action", verb}, {"dry_run", !rest.empty()}};
  if (verb == "stop" && rest.empty()) return Fields{{"action", verb}};
  if (verb == "rule" && rest.size() >= 2 &&
      (rest[0] == "add" || (rest[0] == "remove" && rest.size() == 2)))
    return Fields{{"action", "rule " + rest[0]}, {"rule", Words(rest.begin() + 1, rest.end())}};
  if (verb != "label" || rest.size() < 2) return std::unexpected(Refusal::usage());
  Words bricks;
  for (const std::string& word : rest.subspan(1)) {
    TRY(std::string brick, require_brick(word, BrickUse::refer));
    bricks.push_back(std::move(brick));
  }
  return Fields{{"action", verb}, {"class", rest[0]}, {"bricks", bricks}};
}

Parsed parse_class(Session&, Args args) {
  if (args.size() < 2) return std::unexpected(Refusal::usage());
  if (args.size() == 2 && args[1] == "list")
    return request(cli_protocol::op::volume_class_list, {{"volname", args[0]}});
  if (args.size() == 2 && args[1] == "status")
    return request(cli_protocol::op::volume_class_status, {{"volname", args[0]}});
  TRY(auto fields, parse_class_change(args[1], args.subspan(2)));
  fields["volname"] = args[0];
  return request(cli_protocol::op::volume_class, std::move(fields));
}

std::string class_path_text(const nlohmann::json& entry) {
  return shown_name(entry, "path") + (flag(entry, "is_removed") ? " (removed)" : "");
}

std::string rule_conditions_text(const nlohmann::json& rule) {
  std::string out;
  if (rule.contains("path")) out += " path " + class_path_text(rule);
  if (rule.contains("pattern")) out += fmt::format(" name '{}'", shown_name(rule, "pattern"));
  if (rule.contains("older_than_s"))
    out += " older-than " + units::duration_text(number(rule, "older_than_s"));
  if (rule.contains("larger_than_bytes"))
    out += " larger-than " +
           units::size_text(static_cast<std::uint64_t>(number(rule, "larger_than_bytes")));
  return out;
}

std::string class_list_text(const nlohmann::json& data) {
  constexpr auto row = "{:<15} {:<25} {:<9} {:<9} {}\n";
  std::string out = fmt::format(row, "CLASS", "GEOMETRY", "SIZE", "FREE", "BRICKS");
  for (const nlohmann::json& one : list(data, "classes")) {
    const auto space = [&](const char* name) {
      return number(one, "size_bytes") > 0 ? human_size(real(one, name)) : "-";
    };
    const nlohmann::json& bricks = list(one, "bricks");
    for (std::size_t i = 0; i < bricks.size(); ++i)
      out += i > 0 ? fmt::format(row, "", "", "", "", as_text(bricks[i]))
                   : fmt::format(row, text(one, "name"), text(one, "geometry"), space("size_bytes"),
                                 space("free_bytes"), as_text(bricks[i]));
  }
  if (!list(data, "directories").empty()) out += fmt::format("\n{:<15} DIRECTORY\n", "CLASS");
  for (const nlohmann::json& one : list(data, "directories"))
    out += fmt::format("{:<15} {}\n", text(one, "class"), class_path_text(one));
  if (!list(data, "rules").empty())
    out += fmt::format("\n{:<15} {:<25} CONDITIONS\n", "CLASS", "RULE");
  for (const nlohmann::json& one : list(data, "rules"))
    out += fmt::format("{:<15} {:<25}{}\n", text(one, "class"), text(one, "name"),
                       rule_conditions_text(one));
  return out;
}

void add_class_path(Element& parent, const nlohmann::json& entry) {
  parent.add("path", text(entry, "path"));
  parent.add("isRemoved", flag(entry, "is_removed"));
}

Element class_list_xml(const nlohmann::json& data) {
  Element body("volClasses", {"class", "directory", "rule"});
  for (const nlohmann::json& one : list(data, "classes")) {
    Element& item = body.group("class", {"brick"});
    item.add("name", text(one, "name"));
    item.add("geometry", text(one, "geometry"));
    item.add("sizeTotal", number(one, "size_bytes"));
    item.add("sizeFree", number(one, "free_bytes"));
    for (const nlohmann::json& brick : list(one, "bricks")) item.add("brick", as_text(brick));
  }
  for (const nlohmann::json& one : list(data, "directories")) {
    Element& item = body.group("directory");
    add_class_path(item, one);
    item.add("class", text(one, "class"));
  }
  for (const nlohmann::json& one : list(data, "rules")) {
    Element& item = body.group("rule");
    item.add("name", text(one, "name"));
    item.add("class", text(one, "class"));
    if (one.contains("path")) add_class_path(item, one);
    if (one.contains("pattern")) item.add("pattern", text(one, "pattern"));
    if (one.contains("older_than_s")) item.add("olderThanSeconds", number(one, "older_than_s"));
    if (one.contains("larger_than_bytes"))
      item.add("largerThanBytes", number(one, "larger_than_bytes"));
  }
  return body;
}

Element class_run_xml(const nlohmann::json& data) {
  Element body("volClassRun", {"node"});
  body.add("task-id", text(data, "task_id"));
  body.add("isDryRun", flag(data, "dry_run"));
  render_xml_rebalance(body, data);
  return body;
}

Output show_class(const Exchange& exchange) {
  const nlohmann::json& data = exchange.reply.data;
  if (exchange.failed() || data.contains("message"))
    return show_message(exchange, failed_line("volume class", exchange.reply));
  const bool is_list = exchange.request.op == cli_protocol::op::volume_class_list;
  if (exchange.xml)
    return document(exchange.reply, is_list ? class_list_xml(data) : class_run_xml(data));
  if (is_list) return success(class_list_text(data));
  return success(
      render_text_rebalance(data, exchange.is_for_terminal) +
      (flag(data, "dry_run") ? "This is a dry run: it counts the files, and moves none.\n" : ""));
}

}  // namespace

std::span<const Command> volume_class_commands() {
  static constexpr Command commands[] = {
      {.words = "volume class",
       .usage = pattern::volume_class,
       .parse = parse_class,
       .show = show_class,
       .timeout_s = 600},
  };
  return commands;
}

}  // namespace ashlar::cli
