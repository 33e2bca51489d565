// The commands volume statedump, clear-locks, log, barrier and sync.
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string_view>

#include "cli/commands/arguments.h"
#include "cli/commands/command.h"
#include "cli/commands/patterns.h"
#include "cli/render/fields.h"
#include "cli/render/show.h"
#include "cli/shell/session.h"
#include "cli/shell/words.h"

namespace ashlar::cli {
namespace {

std::unexpected<Refusal> wrong_options() {
  return std::unexpected(Refusal::usage_after("Error parsing options"));
}

/// HOST:PID
std::optional<Json> parse_client(std::string_view word) {
  const std::size_t colon = word.rfind(':');
  if (colon == std::string_view::npos || colon == 0) return std::nullopt;
  const auto pid = parse_count(word.substr(colon + 1));
  if (!pid || *pid == 0) return std::nullopt;
  return Json{{"hostname", word.substr(0, colon)}, {"pid", *pid}};
}

Parsed parse_statedump(Session&, Args args) {
  static constexpr std::array<std::string_view, 9> parts = {
      "all", "mem", "iobuf", "callpool", "priv", "fd", "inode", "history", "dict"};
  static constexpr std::array<std::string_view, 12> all_words = {
      "nfs",  "quotad", "client", "all",     "mem",  "iobuf",
      "priv", "fd",     "inode",  "history", "dict", "callpool"};
  if (args.empty()) return std::unexpected(Refusal::usage());
  Request request{.op = std::string(cli_protocol::op::volume_statedump),
                  .args = {{"volname", args[0]}, {"target", ""}, {"options", Json::array()}},
                  .command = ""};
  args = args.subspan(1);
  const std::string_view first = args.empty() ? std::string_view() : keyword(args[0], all_words);
  if (first == "client") {
    const auto client = args.size() == 2 ? parse_client(args[1]) : std::nullopt;
    if (!client) return wrong_options();
    request.args["target"] = first;
    request.args["client"] = *client;
    return request;
  }
  if (first == "nfs" || first == "quotad") {
    request.args["target"] = first;
    args = args.subspan(1);
  }
  for (const std::string& word : args) {
    const std::string_view part = keyword(word, parts);
    if (part.empty()) return wrong_options();
    request.args["options"].push_back(part);
  }
  return request;
}

Output show_statedump(const Exchange& exchange) {
  return show_simple(exchange, {.prefix = "volume statedump",
                                .operation = "volStatedump",
                                .done_output = "Volume statedump successful",
                                .failed_output = ""});
}

/// VOLNAME PATH kind KIND TYPE [RANGE or NAME]
Parsed parse_clear_locks(Session&, Args args) {
  constexpr std::array<std::string_view, 3> kinds = {"blocked", "granted", "all"};
  constexpr std::array<std::string_view, 3> types = {"inode", "entry", "posix"};
  if (args.size() < 5 || args.size() > 6) return std::unexpected(Refusal::usage());
  if (args[2] != "kind" || std::ranges::find(kinds, args[3]) == kinds.end() ||
      std::ranges::find(types, args[4]) == types.end())
    return wrong_options();
  return request(cli_protocol::op::volume_clear_locks, {{"volname", args[0]},
                                                        {"path", args[1]},
                                                        {"kind", args[3]},
                                                        {"type", args[4]},
                                                        {"opts", args.size() == 6 ? args[5] : ""}});
}

Output show_clear_locks(const Exchange& exchange) {
  if (exchange.failed())
    return failure(exchange,
                   fmt::format("Volume clear-locks unsuccessful\n{}\n", exchange.reply.op_errstr));
  std::string lines = "Volume clear-locks successful\n";
  for (const Json& line : list(exchange.reply.data, "lines")) lines += as_text(line) + "\n";
  return success(lines);
}

/// VOLNAME rotate [BRICK]
Parsed parse_log(Session&, Args args) {
  if (args.size() < 2 || args.size() > 3 || args[1] != "rotate")
    return std::unexpected(Refusal::usage());
  std::string brick;
  if (args.size() == 3) {
    TRY(brick, require_brick(args[2], BrickUse::refer));
  }
  return request(cli_protocol::op::volume_log_rotate, {{"volname", args[0]}, {"brick", brick}});
}

Output show_log(const Exchange& exchange) {
  return show_simple(exchange, {.prefix = "volume log-rotate",
                                .operation = "volLogRotate",
                                .done_output = "log rotate successful",
                                .failed_output = ""});
}

/// glusterd validates the value, because a wrong one must produce glusterd's error text.
Parsed parse_barrier(Session&, Args args) {
  if (args.size() != 2) return std::unexpected(Refusal::usage());
  return request(cli_protocol::op::volume_barrier, {{"volname", args[0]}, {"value", args[1]}});
}

Output show_barrier(const Exchange& exchange) {
  if (exchange.failed())
    return failure(exchange, fmt::format("volume barrier: command unsuccessful : {}\n",
                                         exchange.reply.op_errstr));
  return success("volume barrier: command successful\n");
}

Parsed parse_sync(Session& session, Args args) {
  if (args.empty() || args.size() > 2) return std::unexpected(Refusal::usage());
  if (!session.confirm("Sync volume may make data inaccessible while the sync is in progress. Do "
                       "you want to continue?"))
    return std::unexpected(Refusal::declined());
  const std::string volume = args.size() == 2 && args[1] != "all" ? args[1] : "";
  return request(cli_protocol::op::volume_sync, {{"hostname", args[0]}, {"volname", volume}});
}

Output show_sync(const Exchange& exchange) {
  const std::string refused =
      exchange.reply.op_errstr.empty()
          ? "volume sync: failed"
          : fmt::format("volume sync: failed: {}", exchange.reply.op_errstr);
  return show_simple(exchange, {.prefix = "volume sync",
                                .operation = "volSync",
                                .done_output = "volume sync: success",
                                .failed_output = refused});
}

}  // namespace

std::span<const Command> volume_maintenance_commands() {
  static constexpr Command commands[] = {
      {.words = "volume statedump",
       .usage = pattern::volume_statedump,
       .parse = parse_statedump,
       .show = show_statedump},
      {.words = "volume clear-locks",
       .usage = pattern::volume_clear_locks,
       .parse = parse_clear_locks,
       .show = show_clear_locks},
      {.words = "volume log", .usage = pattern::volume_log, .parse = parse_log, .show = show_log},
      {.words = "volume barrier",
       .usage = pattern::volume_barrier,
       .parse = parse_barrier,
       .show = show_barrier},
      {.words = "volume sync",
       .usage = pattern::volume_sync,
       .parse = parse_sync,
       .show = show_sync},
  };
  return commands;
}

}  // namespace ashlar::cli
