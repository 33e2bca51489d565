// The snapshot commands.
//
// Only list, info and delete work, on the records of GlusterFS's snapshots. For the other commands
// the CLI checks the number of words and sends them, and glusterd refuses.
#include "cli/render/snapshot.h"

#include <fmt/format.h>

#include <string_view>

#include "cli/commands/command.h"
#include "cli/commands/patterns.h"
#include "cli/render/fields.h"
#include "cli/render/show.h"
#include "cli/shell/session.h"

namespace ashlar::cli {
namespace {

Parsed snapshot_request(std::string_view verb, Args args, std::size_t least, std::size_t most) {
  if (args.size() < least || args.size() > most) return std::unexpected(Refusal::usage());
  Words words = {std::string(verb)};
  words.insert(words.end(), args.begin(), args.end());
  return Request{
      .op = std::string(cli_protocol::op::snapshot), .args = {{"words", words}}, .command = ""};
}

bool is_name_or_volume(Args args) { return args.size() != 2 || args[0] == "volume"; }

Parsed parse_activate(Session&, Args args) {
  if (args.size() == 2 && args[1] != "force") return std::unexpected(Refusal::usage());
  return snapshot_request("activate", args, 1, 2);
}
Parsed parse_clone(Session&, Args args) { return snapshot_request("clone", args, 2, 2); }
Parsed parse_config(Session&, Args args) { return snapshot_request("config", args, 0, 5); }
Parsed parse_create(Session&, Args args) { return snapshot_request("create", args, 2, SIZE_MAX); }
Parsed parse_deactivate(Session& session, Args args) {
  if (args.size() == 1 && !session.confirm("Deactivating snap will make its data inaccessible. Do "
                                           "you want to continue?"))
    return std::unexpected(Refusal::declined());
  return snapshot_request("deactivate", args, 1, 1);
}

/// Selects one snapshot, those of a volume, or all if both arguments are empty.
Parsed selection(std::string_view op, std::string_view name, std::string_view volume) {
  return request(op, {{"name", name}, {"volname", volume}});
}

Parsed parse_snapshot_delete(Session& session, Args args) {
  if (args.empty() || args.size() > 2 || !is_name_or_volume(args) || args.back().empty())
    return std::unexpected(Refusal::usage());
  const bool is_one = args.size() == 1 && args[0] != "all";
  if (!session.confirm(
          is_one
              ? "Deleting snap will erase all the information about the snap. Do you still want to "
                "continue?"
              : "This deletes the records of all these snapshots. Do you still want to continue?"))
    return std::unexpected(Refusal::declined());
  return selection(cli_protocol::op::snapshot_delete, is_one ? args[0] : "",
                   args.size() == 2 ? args[1] : "");
}
Parsed parse_snapshot_info(Session&, Args args) {
  if (args.size() > 2 || !is_name_or_volume(args)) return std::unexpected(Refusal::usage());
  return selection(cli_protocol::op::snapshot_list, args.size() == 1 ? args[0] : "",
                   args.size() == 2 ? args[1] : "");
}
Parsed parse_snapshot_list(Session&, Args args) {
  if (args.size() > 1) return std::unexpected(Refusal::usage());
  return selection(cli_protocol::op::snapshot_list, "", args.empty() ? "" : args[0]);
}
Parsed parse_restore(Session& session, Args args) {
  if (args.size() == 1 && !session.confirm("Restore operation will replace the original volume "
                                           "with the snapshotted volume. Do you still want to "
                                           "continue?"))
    return std::unexpected(Refusal::declined());
  return snapshot_request("restore", args, 1, 1);
}
Parsed parse_snapshot_status(Session&, Args args) {
  if (!is_name_or_volume(args)) return std::unexpected(Refusal::usage());
  return snapshot_request("status", args, 0, 2);
}

/// How the refusal names the verb; the irregularities are GlusterFS's.
std::string snapshot_prefix(std::string_view verb) {
  if (verb == "status") return fmt::format("Snapshot {} ", verb);
  if (verb == "config") return "Snapshot Config ";
  return fmt::format("snapshot {}", verb);
}

Output show_snapshot(const Exchange& exchange) {
  if (!exchange.failed() || exchange.xml) return show_message(exchange, "");
  const std::string& verb = as_text(list(exchange.request.args, "words").at(0));
  return {.out = "Snapshot command failed\n",
          .err = failed_line(snapshot_prefix(verb), exchange.reply),
          .exit_code = exchange.exit_code()};
}

constexpr Command command(std::string_view words, std::string_view usage,
                          Parsed (*parse)(Session&, Args),
                          Output (*show)(const Exchange&) = show_snapshot) {
  return {.words = words, .usage = usage, .parse = parse, .show = show};
}

}  // namespace

std::span<const Command> snapshot_commands() {
  static constexpr Command commands[] = {
      command("snapshot activate", pattern::snapshot_activate, parse_activate),
      command("snapshot clone", pattern::snapshot_clone, parse_clone),
      command("snapshot config", pattern::snapshot_config, parse_config),
      command("snapshot create", pattern::snapshot_create, parse_create),
      command("snapshot deactivate", pattern::snapshot_deactivate, parse_deactivate),
      command("snapshot delete", pattern::snapshot_delete, parse_snapshot_delete,
              show_snapshot_delete),
      command("snapshot info", pattern::snapshot_info, parse_snapshot_info, show_snapshot_info),
      command("snapshot list", pattern::snapshot_list, parse_snapshot_list, show_snapshot_list),
      command("snapshot restore", pattern::snapshot_restore, parse_restore),
      command("snapshot status", pattern::snapshot_status, parse_snapshot_status),
  };
  return commands;
}

}  // namespace ashlar::cli
