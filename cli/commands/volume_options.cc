// The commands volume set, get and reset.
#include <fmt/format.h>

#include <string_view>

#include "cli/commands/command.h"
#include "cli/commands/patterns.h"
#include "cli/commands/retention.h"
#include "cli/render/document.h"
#include "cli/render/fields.h"
#include "cli/render/show.h"
#include "cli/shell/session.h"
#include "core/options.h"

namespace ashlar::cli {
namespace {

Parsed confirmed_set_request(Session& session, const std::string& volume, Json options) {
  for (const Json& option : options) {
    TRY_VOID(confirm_option_retention(session, volume, option.value("key", ""),
                                      option.value("value", "")));
  }
  return request(cli_protocol::op::volume_set,
                 {{"volname", volume}, {"options", std::move(options)}});
}

/// glusterd reads the group's file, so that the CLI need not know its directory.
Parsed parse_group(Session& session, const std::string& volume, const std::string& group) {
  const Request question = request(cli_protocol::op::option_group, {{"group", group}});
  Result<Reply> answer = session.call(question);
  if (!answer) return std::unexpected(session.no_answer(answer.error()));
  if (answer->op_ret != 0) return std::unexpected(Refusal::failure(answer->op_errstr));
  return confirmed_set_request(session, volume, field(answer->data, "options"));
}

/// Asks for confirmation of the settings that GlusterFS warns about. Returns false if declined.
bool confirm_setting(Session& session, std::string_view volume, std::string_view key,
                     std::string_view value) {
  const bool is_off = !option_text::parse_bool(value).value_or(true);
  // glusterd also accepts the key without its prefix.
  if (volume == "all" && key.contains("enable-shared-storage") &&
      option_text::parse_bool(value) != true)
    return session.confirm(
        "Disabling cluster.enable-shared-storage will delete the shared storage "
        "volume(gluster_shared_storage), which is used by snapshot scheduler, geo-replication and "
        "NFS-Ganesha. Do you still want to continue?");
  if (key == "nfs.disable" && is_off)
    return session.confirm(
        "Gluster NFS is being deprecated in favor of NFS-Ganesha Enter \"yes\" to continue using "
        "Gluster NFS");
  return true;
}

Parsed parse_set(Session& session, Args args) {
  if (args.size() == 1 && (args[0] == "help" || args[0] == "help-xml")) {
    const bool is_text = args[0] == "help" && !session.options().json;
    return request(cli_protocol::op::volume_set_help, {{"format", is_text ? "text" : "xml"}});
  }
  if (args.size() < 3 || args.size() % 2 == 0) return std::unexpected(Refusal::usage());
  if (args[1] == "group") {
    if (args.size() != 3 || args[2].empty()) return std::unexpected(Refusal::usage());
    return parse_group(session, args[0], args[2]);
  }
  Json options = Json::array();
  for (std::size_t i = 1; i < args.size(); i += 2) {
    const std::string& key = args[i];
    const std::string& value = args[i + 1];
    if (key.empty() || value.empty() || key == "group") return std::unexpected(Refusal::usage());
    if (!confirm_setting(session, args[0], key, value))
      return std::unexpected(Refusal::failure("Aborted by user."));
    options.push_back({{"key", key}, {"value", value}});
  }
  return confirmed_set_request(session, args[0], std::move(options));
}

Output show_set_help(const Exchange& exchange) {
  if (exchange.failed()) return failure(exchange, failed_line("volume set help", exchange.reply));
  const Json& options = list(exchange.reply.data, "options");
  if (text(exchange.request.args, "format") == "xml") {
    Element root("options", {"option"});
    for (const Json& option : options) {
      Element& item = root.group("option");
      item.add("defaultValue",
               field(option, "default").is_null() ? "(null)" : text(option, "default"));
      item.add("description", text(option, "description"));
      item.add("name", text(option, "name"));
    }
    return exchange.json ? document(std::move(root)) : success(xml_text(root, XmlLayout::one_line));
  }
  std::string lines;
  for (const Json& option : options)
    lines += fmt::format("Option: {}\nDefault Value: {}\nDescription: {}\n\n", text(option, "name"),
                         field(option, "default").is_null() ? "(null)" : text(option, "default"),
                         text(option, "description"));
  return success(lines);
}

Output show_set(const Exchange& exchange) {
  if (exchange.request.op == cli_protocol::op::volume_set_help) return show_set_help(exchange);
  Output output = show_simple(exchange, {.prefix = "volume set",
                                         .operation = "volSet",
                                         .done_output = "Set volume successful",
                                         .failed_output = "Set volume unsuccessful"});
  const std::string message = optional_text(exchange.reply.data, "message");
  if (exchange.xml || exchange.failed()) return output;
  if (!message.empty()) output.out += message + "\n";
  return output;
}

Parsed parse_get(Session&, Args args) {
  if (args.size() != 2 || args[0].empty() || args[1].empty())
    return std::unexpected(Refusal::usage());
  return request(cli_protocol::op::volume_get, {{"volname", args[0]}, {"key", args[1]}});
}

std::string shown_value(const Json& option) {
  const std::string value =
      field(option, "value").is_null() ? std::string("(null)") : text(option, "value");
  return flag(option, "is_default") ? value + " (DEFAULT)" : value;
}

Output show_get(const Exchange& exchange) {
  const Reply& reply = exchange.reply;
  const std::string failed_text =
      reply.op_errstr.empty() ? "volume get option: failed"
                              : fmt::format("volume get option: failed: {}", reply.op_errstr);
  if (exchange.failed() && !exchange.xml) return failure(exchange, failed_text + "\n");
  if (!exchange.xml) {
    constexpr auto row = "{:<40} {:<39}\n";
    std::string lines = fmt::format(row, "Option", "Value") + fmt::format(row, "------", "-----");
    for (const Json& option : list(reply.data, "options"))
      lines += fmt::format(row, text(option, "name"), shown_value(option));
    return success(lines);
  }
  if (exchange.failed())
    return document(generic_form(reply, "volGetopts", failed_text), exchange.exit_code());
  const Json& options = list(reply.data, "options");
  Element body("volGetopts", {"Opt"});
  body.add("count", options.size());
  for (const Json& option : options) {
    Element& item = body.group("Opt");
    item.add("Option", text(option, "name"));
    item.add("Value", shown_value(option));
  }
  return document(reply, std::move(body));
}

Parsed parse_reset(Session& session, Args args) {
  if (args.empty() || args.size() > 3) return std::unexpected(Refusal::usage());
  const bool force = args.size() > 1 && args.back() == "force";
  if (args.size() == 3 && !force) return std::unexpected(Refusal::usage());
  const std::string key = args.size() - (force ? 1 : 0) == 2 ? args[1] : "";
  TRY_VOID(confirm_reset_retention(session, args[0], key));
  return request(cli_protocol::op::volume_reset,
                 {{"volname", args[0]}, {"key", key}, {"force", force}});
}

Output show_reset(const Exchange& exchange) {
  const std::string message =
      exchange.failed() ? std::string() : text(exchange.reply.data, "message");
  if (exchange.xml || exchange.failed())
    return show_simple(exchange, {.prefix = "volume reset",
                                  .operation = "volReset",
                                  .done_output = message,
                                  .failed_output = ""});
  return success(fmt::format("volume reset: success: {}\n", message));
}

}  // namespace

std::span<const Command> volume_option_commands() {
  static constexpr Command commands[] = {
      {.words = "volume set",
       .usage = pattern::volume_set_group,
       .parse = parse_set,
       .show = show_set},
      {.words = "volume get", .usage = pattern::volume_get, .parse = parse_get, .show = show_get},
      {.words = "volume reset",
       .usage = pattern::volume_reset,
       .parse = parse_reset,
       .show = show_reset},
  };
  return commands;
}

}  // namespace ashlar::cli
