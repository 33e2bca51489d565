// The commands volume bitrot and geo-replication.
//
// These features are not built. The CLI checks the syntax and sends the request anyway, so that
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

Request feature_request(std::string_view op, std::string_view volume, Args words) {
  return {.op = std::string(op),
          .args = {{"volname", volume}, {"words", Words(words.begin(), words.end())}},
          .command = ""};
}

struct BitrotVerb {
  std::string_view word;
  std::string_view values;  ///< the words that may follow, between blanks; "#" is a number
};

constexpr std::array<BitrotVerb, 7> bitrot_verbs = {
    {{"enable", ""},
     {"disable", ""},
     {"scrub-throttle", " lazy normal aggressive "},
     {"scrub-frequency", " hourly daily weekly biweekly monthly minute "},
     {"scrub", " pause resume status ondemand "},
     {"signing-time", "#"},
     {"signer-threads", "#"}}};

std::string bitrot_value_complaint(std::string_view verb) {
  if (verb == "scrub-frequency") return "Invalid frequency option for bitrot";
  return fmt::format("Invalid {} option for bitrot", verb);
}

Parsed parse_bitrot(Session&, Args args) {
  if (args.size() < 2 || args.size() > 3) return std::unexpected(Refusal::usage());
  const auto verb = std::ranges::find(bitrot_verbs, std::string_view(args[1]), &BitrotVerb::word);
  if (verb == bitrot_verbs.end()) {
    Refusal refusal;
    refusal.out = fmt::format("Invalid bit rot option : {}\n", args[1]);
    return std::unexpected(std::move(refusal));
  }
  if (verb->values.empty() != (args.size() == 2)) {
    if (args.size() == 3) return std::unexpected(Refusal::usage());
    return std::unexpected(
        Refusal::usage(fmt::format("Missing {} value for bitrot option", verb->word)));
  }
  if (args.size() == 3 && verb->values != "#" &&
      verb->values.find(fmt::format(" {} ", args[2])) == std::string_view::npos)
    return std::unexpected(Refusal::usage(bitrot_value_complaint(verb->word)));
  return feature_request(cli_protocol::op::volume_bitrot, args[0], args.subspan(1));
}

Output show_bitrot(const Exchange& exchange) {
  return show_message(exchange,
                      fmt::format("Bitrot command failed : {}\n", exchange.reply.op_errstr));
}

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
      {.words = "volume bitrot",
       .usage = pattern::bitrot_usage,
       .parse = parse_bitrot,
       .show = show_bitrot},
      {.words = "volume geo-replication",
       .usage = pattern::volume_geo_replication,
       .parse = parse_geo_replication,
       .show = show_geo_replication},
  };
  return commands;
}

}  // namespace ashlar::cli
