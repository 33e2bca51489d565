// The command volume provisioner, and the text and XML of its replies.
#include <fmt/format.h>

#include <span>
#include <string>

#include "cli/commands/command.h"
#include "cli/commands/patterns.h"
#include "cli/render/document.h"
#include "cli/render/fields.h"
#include "cli/render/show.h"

namespace ashlar::cli {
namespace {

namespace op = cli_protocol::op;

Parsed parse_provisioner(Session&, Args args) {
  if (args.size() == 4 && args[1] == "add")
    return request(op::volume_provisioner_add,
                   {{"volname", args[0]}, {"name", args[2]}, {"directory", args[3]}});
  if (args.size() == 3 && args[1] == "remove")
    return request(op::volume_provisioner_remove, {{"volname", args[0]}, {"name", args[2]}});
  if (args.size() == 2 && args[1] == "list")
    return request(op::volume_provisioner_list, {{"volname", args[0]}});
  return std::unexpected(Refusal::usage());
}

Output provisioner_xml(const Exchange& exchange) {
  const Json& data = exchange.reply.data;
  Element root = envelope(exchange.reply);
  if (exchange.request.op == op::volume_provisioner_add) {
    Element& added = root.group("volProvisioner");
    added.add("token", text(data, "token"));
  } else if (exchange.request.op == op::volume_provisioner_list) {
    Element& listed = root.group("volProvisioners", {"provisioner"});
    for (const Json& one : list(data, "provisioners")) {
      Element& item = listed.group("provisioner");
      item.add("name", text(one, "name"));
      item.add("directory", text(one, "directory"));
    }
  }
  return document(std::move(root));
}

Output show_provisioner(const Exchange& exchange) {
  if (exchange.failed())
    return show_message(exchange, failed_line("volume provisioner", exchange.reply));
  if (exchange.xml) return provisioner_xml(exchange);
  const Json& data = exchange.reply.data;
  if (exchange.request.op == op::volume_provisioner_add)
    return success(fmt::format("Token: {}\n", text(data, "token")));
  if (exchange.request.op == op::volume_provisioner_remove)
    return success("volume provisioner: success\n");
  constexpr auto row = "{:<19} {}\n";
  std::string out = fmt::format(row, "NAME", "DIRECTORY");
  for (const Json& one : list(data, "provisioners"))
    out += fmt::format(row, text(one, "name"), text(one, "directory"));
  return success(out);
}

}  // namespace

std::span<const Command> volume_provisioner_commands() {
  static constexpr Command commands[] = {
      {.words = "volume provisioner",
       .usage = pattern::volume_provisioner,
       .parse = parse_provisioner,
       .show = show_provisioner},
  };
  return commands;
}

}  // namespace ashlar::cli
