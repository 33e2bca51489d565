// The command volume spare.
#include <fmt/format.h>

#include <string>

#include "cli/commands/arguments.h"
#include "cli/commands/command.h"
#include "cli/commands/patterns.h"
#include "cli/render/document.h"
#include "cli/render/fields.h"
#include "cli/render/show.h"

namespace ashlar::cli {
namespace {

Parsed parse_spare(Session&, Args args) {
  if (args.size() == 2 && args[1] == "list")
    return request(cli_protocol::op::volume_list_spares, {{"volname", args[0]}});
  const bool force = args.size() == 4 && args[3] == "force";
  const bool adds = (args.size() == 3 || force) && args[1] == "add";
  if (!adds && (args.size() != 3 || args[1] != "remove")) return std::unexpected(Refusal::usage());
  TRY(const std::string brick, require_brick(args[2], adds ? BrickUse::create : BrickUse::refer));
  return request(adds ? cli_protocol::op::volume_add_spare : cli_protocol::op::volume_remove_spare,
                 {{"volname", args[0]}, {"brick", brick}, {"force", force}});
}

Output xml_spares(const Reply& reply) {
  Element body("volSpare", {"offline", "spare"});
  body.add("spareAfter", number(reply.data, "spare_after_s"));
  for (const Json& spare : list(reply.data, "spares")) body.add("spare", as_text(spare));
  for (const Json& outage : list(reply.data, "outages")) {
    Element& item = body.group("offline");
    item.add("brick", text(outage, "brick"));
    item.add("duration", number(outage, "offline_s"));
    item.add("obstacle", text(outage, "obstacle"));
  }
  body.add("note", optional_text(reply.data, "note"));
  return document(reply, std::move(body));
}

Output text_spares(const Json& data) {
  std::string lines = fmt::format("Number of spares: {}\n", list(data, "spares").size());
  for (const Json& spare : list(data, "spares"))
    lines += fmt::format("Spare: {}\n", as_text(spare));
  for (const Json& outage : list(data, "outages")) {
    const std::string& obstacle = text(outage, "obstacle");
    lines += fmt::format("Offline: {}: ", text(outage, "brick"));
    lines += obstacle.empty()
                 ? fmt::format("waiting, {} of {} seconds\n", number(outage, "offline_s"),
                               number(data, "spare_after_s"))
                 : fmt::format("not replaced: {}\n", obstacle);
  }
  return success(lines);
}

Output show_spare(const Exchange& exchange) {
  const Reply& reply = exchange.reply;
  const bool is_list =
      exchange.request.op == cli_protocol::op::volume_list_spares && !exchange.failed();
  if (is_list && exchange.xml) return xml_spares(reply);
  Output shown = is_list ? text_spares(reply.data)
                         : show_simple(exchange, {"volume spare", "volSpare", "success", ""});
  if (const std::string note = optional_text(reply.data, "note"); !note.empty())
    shown.err += fmt::format("Note: {}\n", note);
  return shown;
}

}  // namespace

std::span<const Command> volume_spare_commands() {
  static constexpr Command commands[] = {
      {.words = "volume spare",
       .usage = pattern::volume_spare,
       .parse = parse_spare,
       .show = show_spare},
  };
  return commands;
}

}  // namespace ashlar::cli
