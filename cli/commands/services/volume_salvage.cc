// The command volume salvage.
#include <fmt/format.h>

#include <string>

#include "cli/commands/command.h"
#include "cli/commands/patterns.h"
#include "cli/render/fields.h"
#include "cli/render/render.h"
#include "cli/render/show.h"
#include "cli/shell/session.h"
#include "core/text/units.h"
#include "protocol/brick/salvage_requests.h"

namespace ashlar::cli {
namespace {

Parsed parse_salvage(Session& session, Args args) {
  if (args.size() != 2 && args.size() != 3) return std::unexpected(Refusal::usage());
  const bool has_operand = args.size() == 3;
  if (args[1] == "list")
    return request(cli_protocol::op::volume_list_salvage,
                   {{"volname", args[0]}, {"text", has_operand ? args[2] : ""}});
  if (args[1] == "restore" && has_operand)
    return request(cli_protocol::op::volume_restore_salvage,
                   {{"volname", args[0]}, {"gfid", args[2]}});
  if (args[1] != "purge") return std::unexpected(Refusal::usage());
  if (!session.confirm("Purged files cannot be restored. Do you want to continue?"))
    return std::unexpected(Refusal::failure("Aborted by user."));
  return request(cli_protocol::op::volume_purge_salvage,
                 {{"volname", args[0]}, {"gfid", has_operand ? args[2] : "all"}});
}

/// A glusterd before release 0.5.0 omits the field.
bool is_rolled_back(const nlohmann::json& copy) {
  return copy.contains("is_rolled_back") && flag(copy, "is_rolled_back");
}

Output salvage_document(const Reply& reply) {
  Element body("volSalvage", {"copy", "problem"});
  for (const nlohmann::json& copy : list(reply.data, "copies")) {
    Element& item = body.group("copy");
    item.add("gfid", text(copy, "gfid"));
    item.add("removed", number(copy, "removed_s"));
    item.add("size", number(copy, "bytes"));
    item.add("brick", text(copy, "brick"));
    item.add("path", text(copy, "path"));
    item.add("cause", is_rolled_back(copy) ? "rolled back" : "removed");
  }
  for (const nlohmann::json& problem : list(reply.data, "problems"))
    body.add("problem", as_text(problem));
  return document(reply, std::move(body));
}

Output salvage_table(const nlohmann::json& data) {
  Output shown = success(fmt::format("Number of copies: {}\n", list(data, "copies").size()));
  for (const nlohmann::json& copy : list(data, "copies"))
    shown.out +=
        fmt::format("{}  {}  {:>9}  {}  {}{}\n", text(copy, "gfid"),
                    units::local_time_text(number(copy, "removed_s")),
                    human_size(real(copy, "bytes")), text(copy, "brick"), shown_name(copy, "path"),
                    is_rolled_back(copy) ? "  (rolled back)" : "");
  for (const nlohmann::json& problem : list(data, "problems"))
    shown.err += fmt::format("Warning: the list is incomplete: {}\n", as_text(problem));
  return shown;
}

Output show_salvage(const Exchange& exchange) {
  const Reply& reply = exchange.reply;
  if (exchange.failed()) return show_simple(exchange, {"volume salvage", "volSalvage", "", ""});
  if (exchange.request.op == cli_protocol::op::volume_list_salvage)
    return exchange.xml ? salvage_document(reply) : salvage_table(reply.data);
  const std::int64_t count = number(reply.data, "count");
  const std::string new_gfid = reply.data.contains("new_gfid") ? text(reply.data, "new_gfid") : "";
  if (exchange.xml) {
    Element body("volSalvage");
    body.add("count", count);
    if (!new_gfid.empty()) body.add("newGfid", new_gfid);
    return document(reply, std::move(body));
  }
  constexpr std::string_view caution =
      "If GlusterFS's clients use the volume, wait an hour and omit 'min-age 0'.\n";
  if (!new_gfid.empty())
    return success(fmt::format(
        "volume salvage: success: made a new file from the fragments that were rolled back; now "
        "run 'gluster volume check {} repair min-age 0', which names it /lost+found/{}\n"
        "Examine it before you use it: it has wrong bytes wherever a disk has lost a write.\n{}",
        text(exchange.request.args, "volname"), new_gfid, caution));
  const std::string copies = fmt::format("{} {}", count, count == 1 ? "copy" : "copies");
  if (exchange.request.op == cli_protocol::op::volume_purge_salvage)
    return success(fmt::format("volume salvage: success: purged {}\n", copies));
  return success(fmt::format(
      "volume salvage: success: restored {}; now run 'gluster volume check {} repair min-age 0'\n"
      "{}",
      copies, text(exchange.request.args, "volname"), caution));
}

}  // namespace

std::span<const Command> volume_salvage_commands() {
  static constexpr Command commands[] = {
      {.words = "volume salvage",
       .usage = pattern::volume_salvage,
       .parse = parse_salvage,
       .show = show_salvage},
  };
  return commands;
}

}  // namespace ashlar::cli
