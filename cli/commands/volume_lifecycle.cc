// The commands volume create, start, stop and delete.
#include <fmt/format.h>

#include <string_view>

#include "cli/commands/arguments.h"
#include "cli/commands/command.h"
#include "cli/commands/patterns.h"
#include "cli/commands/volume_create.h"
#include "cli/render/document.h"
#include "cli/render/fields.h"
#include "cli/render/show.h"
#include "cli/shell/session.h"

namespace ashlar::cli {
namespace {

/// VOLNAME [force]
std::expected<bool, Refusal> parse_force(Args args) {
  if (args.empty() || args.size() > 2) return std::unexpected(Refusal::usage());
  if (args.size() == 2 && args[1] != "force") return std::unexpected(Refusal::usage());
  return args.size() == 2;
}

Parsed parse_start(Session&, Args args) {
  TRY(const bool force, parse_force(args));
  return request(cli_protocol::op::volume_start, {{"volname", args[0]}, {"force", force}});
}

Parsed parse_stop(Session& session, Args args) {
  TRY(const bool force, parse_force(args));
  const char* question =
      args[0] == shared_storage
          ? "Stopping the shared storage volume(gluster_shared_storage), will affect features like "
            "snapshot scheduler, geo-replication and NFS-Ganesha. Do you still want to continue?"
          : "Stopping volume will make its data inaccessible. Do you want to continue?";
  if (!session.confirm(question)) return std::unexpected(Refusal::declined());
  return request(cli_protocol::op::volume_stop, {{"volname", args[0]}, {"force", force}});
}

Parsed parse_delete(Session& session, Args args) {
  if (args.size() != 1) return std::unexpected(Refusal::usage());
  const char* question =
      args[0] == shared_storage
          ? "Deleting the shared storage volume(gluster_shared_storage), will affect features like "
            "snapshot scheduler, geo-replication and NFS-Ganesha. Do you still want to continue?"
          : "Deleting volume will erase all information about the volume. Do you want to continue?";
  if (!session.confirm(question)) return std::unexpected(Refusal::declined());
  return request(cli_protocol::op::volume_delete, {{"volname", args[0]}});
}

/// `verb` names the command in text output, and `element` names it in XML.
Output show_lifecycle(const Exchange& exchange, std::string_view verb, const char* element,
                      std::string_view after_success = {}) {
  const Reply& reply = exchange.reply;
  if (exchange.xml) {
    if (exchange.failed()) return document(envelope(reply));
    Element body(element);
    Element& volume = body.group("volume");
    volume.add("name", text(reply.data, "volname"));
    volume.add("id", text(reply.data, "id"));
    return document(reply, std::move(body));
  }
  const std::string prefix =
      fmt::format("volume {}: {}", verb, text(exchange.request.args, "volname"));
  if (exchange.failed()) return failure(exchange, failed_line(prefix, reply));
  return success(fmt::format("{}: success{}\n", prefix, after_success));
}

Output show_create(const Exchange& exchange) {
  return with_reply_warning(exchange, show_lifecycle(exchange, "create", "volCreate",
                                                     ": please start the volume to access data"));
}
Output show_start(const Exchange& exchange) {
  Output output = show_lifecycle(exchange, "start", "volStart");
  if (exchange.failed() || !exchange.reply.data.contains("offline_bricks")) return output;
  for (const nlohmann::json& brick : list(exchange.reply.data, "offline_bricks"))
    output.err += fmt::format("Warning: brick {} is still offline; 'gluster health' shows why\n",
                              as_text(brick));
  return output;
}
Output show_stop(const Exchange& exchange) { return show_lifecycle(exchange, "stop", "volStop"); }
Output show_delete(const Exchange& exchange) {
  return show_lifecycle(exchange, "delete", "volDelete");
}

}  // namespace

std::span<const Command> volume_lifecycle_commands() {
  static constexpr Command commands[] = {
      {.words = "volume create",
       .usage = pattern::volume_create,
       .parse = parse_volume_create,
       .show = show_create},
      {.words = "volume start",
       .usage = pattern::volume_start,
       .parse = parse_start,
       .show = show_start},
      {.words = "volume stop",
       .usage = pattern::volume_stop,
       .parse = parse_stop,
       .show = show_stop},
      {.words = "volume delete",
       .usage = pattern::volume_delete,
       .parse = parse_delete,
       .show = show_delete},
  };
  return commands;
}

}  // namespace ashlar::cli
