// The commands volume add-brick, remove-brick, replace-brick, reset-brick and rebalance.
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <set>
#include <string_view>

#include "cli/commands/arguments.h"
#include "cli/commands/command.h"
#include "cli/commands/patterns.h"
#include "cli/commands/volume_create.h"
#include "cli/render/document.h"
#include "cli/render/fields.h"
#include "cli/render/rebalance.h"
#include "cli/render/show.h"
#include "cli/shell/session.h"
#include "cli/shell/words.h"

namespace ashlar::cli {
namespace {

/// Takes "WORD COUNT" off the front of `args`; 0 when the word is not there.
std::expected<std::int64_t, Refusal> take_count(Args& args, std::string_view word,
                                                std::int64_t least) {
  const std::array<std::string_view, 1> words = {word};
  if (args.empty() || keyword(args.front(), words).empty()) return 0;
  if (args.size() < 2) return std::unexpected(Refusal::usage());
  const std::int64_t count = parse_count(args[1]).value_or(0);
  args = args.subspan(2);
  if (count < least)
    return std::unexpected(
        Refusal::usage(fmt::format("{} count should be greater than {}", word, least - 1)));
  return count;
}

Parsed parse_add_brick(Session& session, Args args) {
  if (args.size() < 2) return std::unexpected(Refusal::usage());
  const std::string& volume = args[0];
  args = args.subspan(1);
  if (args.front() == "class") return parse_add_class_bricks(session, volume, args.subspan(1));
  TRY(const std::int64_t replica, take_count(args, "replica", 2));
  TRY(const std::int64_t arbiter, replica > 0 ? take_count(args, "arbiter", 1) : 0);
  const bool force = has_last_word(args, "force");
  if (force) args = args.first(args.size() - 1);
  TRY(const std::vector<std::string> bricks, parse_new_bricks(session, args));
  if (replica == 2 && arbiter == 0 && !force && !session.confirm(replica_2_question))
    return std::unexpected(Refusal::usage());
  return request(cli_protocol::op::volume_add_brick,
                 {{"volname", volume},
                  {"bricks", bricks},
                  {"replica_count", replica},
                  {"arbiter_count", arbiter},
                  {"force", force || session.options().wignore}});
}

Output show_add_brick(const Exchange& exchange) {
  return with_reply_warning(exchange, show_simple(exchange, {.prefix = "volume add-brick",
                                                             .operation = "volAddBrick",
                                                             .done_output = "Add Brick successful",
                                                             .failed_output = ""}));
}

/// Parses the bricks of a remove-brick, which must be distinct.
std::expected<std::vector<std::string>, Refusal> parse_old_bricks(Args args) {
  std::vector<std::string> bricks;
  for (const std::string& word : args) {
    TRY(std::string brick, require_brick(word, BrickUse::refer));
    if (std::ranges::find(bricks, brick) != bricks.end())
      return std::unexpected(Refusal::usage(fmt::format("Duplicate bricks found {}", brick)));
    bricks.push_back(std::move(brick));
  }
  if (bricks.empty()) return std::unexpected(Refusal::usage());
  return bricks;
}

/// Parses a command that may end with `accept-loss`, where it gives up a brick.
template <Parsed (*parse)(Session&, Args)>
Parsed with_consent(Session& session, Args args) {
  if (args.size() < 2 || args.back() != "accept-loss") return parse(session, args);
  args = args.first(args.size() - 1);
  if (args.back() != "force" && args.back() != "commit") return std::unexpected(Refusal::usage());
  Parsed parsed = parse(session, args);
  if (parsed) parsed->args["accepts_loss"] = true;
  return parsed;
}

bool confirm_remove(Session& session, std::string_view action) {
  if (action == "start")
    return session.confirm(
        "It is recommended that remove-brick be run with cluster.force-migration option disabled "
        "to prevent possible data corruption. Doing so will ensure that files that receive writes "
        "during migration will not be migrated and will need to be manually copied after the "
        "remove-brick commit operation. Please check the value of the option and update "
        "accordingly. \nDo you want to continue with your current cluster.force-migration "
        "settings?");
  if (action == "force")
    return session.confirm(
        "Remove-brick force will not migrate files from the removed bricks, so they will no longer "
        "be available on the volume.\nDo you want to continue?");
  return true;
}

Parsed parse_remove_brick(Session& session, Args args) {
  static constexpr std::array<std::string_view, 5> actions = {"start", "stop", "status", "commit",
                                                              "force"};
  if (args.size() < 3) return std::unexpected(Refusal::usage());
  const std::string& volume = args[0];
  args = args.subspan(1);
  TRY(const std::int64_t replica, take_count(args, "replica", 1));
  if (args.empty()) return std::unexpected(Refusal::usage());
  const std::string_view action = keyword(args.back(), actions);
  if (action.empty()) return std::unexpected(Refusal::usage());
  TRY(const std::vector<std::string> bricks, parse_old_bricks(args.first(args.size() - 1)));
  if (volume == shared_storage && (action == "start" || action == "force") &&
      !session.confirm("Removing brick from the shared storage volume(gluster_shared_storage), "
                       "will affect features like snapshot scheduler, geo-replication and "
                       "NFS-Ganesha. Do you still want to continue?"))
    return std::unexpected(Refusal::declined());
  if (!confirm_remove(session, action)) return std::unexpected(Refusal::declined());
  return request(
      cli_protocol::op::volume_remove_brick,
      {{"volname", volume}, {"bricks", bricks}, {"replica_count", replica}, {"action", action}});
}

/// Copies `reply` and, on success, puts `message` into op_errstr, where GlusterFS's XML has it.
Reply with_message(const Reply& reply, std::string_view message) {
  Reply changed = reply;
  if (changed.op_ret == 0) changed.op_errstr = message;
  return changed;
}

std::string_view remove_message(std::string_view action) {
  if (action == "start") return "Remove Brick start successful";
  if (action == "commit") return "Remove Brick commit successful";
  if (action == "force") return "Remove Brick commit force successful";
  return "";
}

std::string remove_advice(std::string_view action) {
  if (action == "commit")
    return "Check the removed bricks to ensure all files are migrated.\nIf files with data are "
           "found "
           "on the brick path, copy them via a gluster mount point before re-purposing the removed "
           "brick. \n";
  if (action == "stop")
    return "'remove-brick' process may be in the middle of a file migration.\nThe process will be "
           "fully stopped once the migration of the file is complete.\nPlease check remove-brick "
           "process for completion before doing any further brick related tasks on the volume.\n";
  return "";
}

Output show_remove_brick_xml(const Exchange& exchange, const std::string& action) {
  const bool is_report = action == "status" || action == "stop";
  Element body("volRemoveBrick", {"node"});
  if (!exchange.failed() && (is_report || action == "start"))
    body.add("task-id", text(exchange.reply.data, "task_id"));
  if (!exchange.failed() && is_report) render_xml_rebalance(body, exchange.reply.data);
  return document(with_message(exchange.reply, remove_message(action)), std::move(body));
}

Output show_remove_brick(const Exchange& exchange) {
  const std::string& action = text(exchange.request.args, "action");
  if (exchange.xml) return with_reply_warning(exchange, show_remove_brick_xml(exchange, action));
  const std::string prefix =
      fmt::format("volume remove-brick {}", action == "force" ? "commit force" : action);
  if (exchange.failed()) return failure(exchange, failed_line(prefix, exchange.reply));
  if (action == "status" || action == "stop")
    return success(render_text_rebalance(exchange.reply.data, exchange.is_for_terminal) +
                   remove_advice(action));
  std::string lines = prefix + ": success\n";
  if (action == "start") lines += fmt::format("ID: {}\n", text(exchange.reply.data, "task_id"));
  return with_reply_warning(exchange, success(lines + remove_advice(action)));
}

/// Prints the reply to replace-brick or reset-brick, which carries a message on success.
Output show_brick_change(const Exchange& exchange, std::string_view prefix) {
  const std::string message = optional_text(exchange.reply.data, "message");
  if (!exchange.xml && exchange.failed())
    return failure(exchange, failed_line(prefix, exchange.reply));
  Output output = exchange.xml ? document(envelope(with_message(exchange.reply, message)))
                               : success(fmt::format("{}: success: {}\n", prefix, message));
  return with_reply_warning(exchange, std::move(output));
}

Parsed parse_replace_brick(Session&, Args args) {
  if (args.size() != 5 || args[3] != "commit" || args[4] != "force")
    return std::unexpected(Refusal::usage());
  TRY(const std::string source, require_brick(args[1], BrickUse::refer));
  TRY(const std::string target, require_brick(args[2], BrickUse::refer));
  return request(cli_protocol::op::volume_replace_brick,
                 {{"volname", args[0]}, {"source", source}, {"target", target}});
}

Output show_replace_brick(const Exchange& exchange) {
  return show_brick_change(exchange, "volume replace-brick");
}

std::unexpected<Refusal> wrong_reset_option(std::string_view word) {
  return std::unexpected(Refusal::usage(fmt::format(
      "Invalid option '{}' for reset-brick. Please enter valid reset-brick command", word)));
}

/// VOLNAME BRICK start, or VOLNAME BRICK BRICK commit [force]
Parsed parse_reset_brick(Session&, Args args) {
  if (args.size() < 3 || args.size() > 5) return std::unexpected(Refusal::usage());
  TRY(const std::string source, require_brick(args[1], BrickUse::refer));
  std::string target;
  std::string action = "start";
  if (args.size() == 3) {
    if (args[2] != "start") return wrong_reset_option(args[2]);
  } else {
    TRY(target, require_brick(args[2], BrickUse::refer));
    if (args[3] != "commit") return wrong_reset_option(args[3]);
    if (args.size() == 5 && args[4] != "force") return wrong_reset_option(args[4]);
    action = args.size() == 5 ? "commit force" : "commit";
  }
  return request(
      cli_protocol::op::volume_reset_brick,
      {{"volname", args[0]}, {"source", source}, {"target", target}, {"action", action}});
}

Output show_reset_brick(const Exchange& exchange) {
  return show_brick_change(exchange, "volume reset-brick");
}

Parsed parse_rebalance(Session&, Args args) {
  if (args.size() < 2 || args.size() > 3) return std::unexpected(Refusal::usage());
  const std::string third = args.size() == 3 ? args[2] : "";
  std::string action = args[1];
  if (action == "fix-layout") {
    if (third != "start") return std::unexpected(Refusal::usage());
    action = "fix-layout start";
  } else if (action == "start") {
    if (!third.empty() && third != "force") return std::unexpected(Refusal::usage());
  } else if ((action != "stop" && action != "status") || !third.empty()) {
    return std::unexpected(Refusal::usage());
  }
  return request(cli_protocol::op::volume_rebalance,
                 {{"volname", args[0]}, {"action", action}, {"force", third == "force"}});
}

/// GlusterFS's code for <op> in XML: 1 start, 2 stop, 3 status, 4 fix-layout start.
std::int64_t rebalance_op(std::string_view action) {
  return action == "stop" ? 2 : action == "status" ? 3 : action == "start" ? 1 : 4;
}

Output show_rebalance_xml(const Exchange& exchange, const std::string& action) {
  const bool is_report = action == "status" || action == "stop";
  if (exchange.failed() && is_report)
    return document(generic_form(exchange.reply, "volRebalance", exchange.reply.op_errstr),
                    exchange.exit_code());
  Element body("volRebalance", {"node"});
  if (!exchange.failed()) body.add("task-id", text(exchange.reply.data, "task_id"));
  body.add("op", exchange.failed() ? 1 : rebalance_op(action));
  if (is_report) render_xml_rebalance(body, exchange.reply.data);
  return document(exchange.reply, std::move(body));
}

Output show_rebalance(const Exchange& exchange) {
  const std::string& action = text(exchange.request.args, "action");
  if (exchange.xml) return show_rebalance_xml(exchange, action);
  const std::string prefix =
      fmt::format("volume rebalance: {}", text(exchange.request.args, "volname"));
  if (exchange.failed()) return failure(exchange, failed_line(prefix, exchange.reply));
  const Json& data = exchange.reply.data;
  if (action == "status")
    return success(render_text_rebalance(data, exchange.is_for_terminal) + prefix + ": success\n");
  if (action == "stop")
    return success(render_text_rebalance(data, exchange.is_for_terminal) + prefix +
                   ": success: rebalance process may be in the middle of a file migration.\nThe "
                   "process will be fully stopped once the migration of the file is complete.\n"
                   "Please check rebalance process for completion before doing any further brick "
                   "related tasks on the volume.\n\n");
  return success(fmt::format(
      "{}: success: Rebalance on {} has been started successfully. Use rebalance status command to "
      "check status of the rebalance process.\nID: {}\n",
      prefix, text(exchange.request.args, "volname"), text(data, "task_id")));
}

}  // namespace

std::span<const Command> volume_brick_commands() {
  static constexpr Command commands[] = {
      {.words = "volume add-brick",
       .usage = pattern::volume_add_brick,
       .parse = parse_add_brick,
       .show = show_add_brick},
      {.words = "volume remove-brick",
       .usage = pattern::volume_remove_brick,
       .parse = with_consent<parse_remove_brick>,
       .show = show_remove_brick},
      {.words = "volume replace-brick",
       .usage = pattern::volume_replace_brick,
       .parse = with_consent<parse_replace_brick>,
       .show = show_replace_brick},
      {.words = "volume reset-brick",
       .usage = pattern::volume_reset_brick,
       .parse = with_consent<parse_reset_brick>,
       .show = show_reset_brick},
      {.words = "volume rebalance",
       .usage = pattern::volume_rebalance,
       .parse = parse_rebalance,
       .show = show_rebalance},
  };
  return commands;
}

}  // namespace ashlar::cli
