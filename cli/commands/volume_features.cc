// The command volume geo-replication.
//
// The feature is not built. The CLI checks the syntax and sends the request anyway, so that
// the refusal comes from glusterd and appears in its command history.
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string_view>

#include "cli/commands/command.h"
#include "cli/commands/patterns.h"
#include "cli/render/fields.h"
#include "cli/render/show.h"
#include "cli/shell/session.h"
#include "cli/shell/words.h"

namespace ashlar::cli {
namespace {

Parsed parse_geo_replication(Session&, Args args) {
  static constexpr std::array<std::string_view, 8> verbs = {"create", "start",  "stop",   "pause",
                                                            "resume", "config", "status", "delete"};
  const bool has_verb = std::ranges::any_of(
      args, [](const std::string& word) { return std::ranges::find(verbs, word) != verbs.end(); });
  if (!has_verb) return std::unexpected(Refusal::usage());
  return Request{.op = std::string(cli_protocol::op::volume_geo_replication),
                 .args = {{"words", Words(args.begin(), args.end())}},
                 .command = ""};
}

Output show_geo_replication(const Exchange& exchange) {
  if (!exchange.failed() || exchange.xml) return show_message(exchange, "");
  return {.out = "geo-replication command failed\n",
          .err = exchange.reply.op_errstr + "\n",
          .exit_code = exchange.exit_code()};
}

}  // namespace

std::span<const Command> volume_feature_commands() {
  static constexpr Command commands[] = {
      {.words = "volume geo-replication",
       .usage = pattern::volume_geo_replication,
       .parse = parse_geo_replication,
       .show = show_geo_replication},
  };
  return commands;
}

}  // namespace ashlar::cli
