// The commands volume quota, inode-quota and geo-replication.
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
#include "cli/render/xml.h"
#include "cli/shell/session.h"
#include "cli/shell/words.h"

namespace ashlar::cli {
namespace {

Request feature_request(std::string_view op, std::string_view volume, Args words) {
  return {.op = std::string(op),
          .args = {{"volname", volume}, {"words", Words(words.begin(), words.end())}},
          .command = ""};
}

Parsed parse_quota(Session& session, Args args) {
  static constexpr std::array<std::string_view, 12> verbs = {
      "enable",      "disable",       "list",         "list-objects",
      "limit-usage", "limit-objects", "remove",       "remove-objects",
      "alert-time",  "soft-timeout",  "hard-timeout", "default-soft-limit"};
  if (args.size() < 2) return std::unexpected(Refusal::usage());
  const std::string_view verb = keyword(args[1], verbs);
  if (verb.empty()) {
    Refusal refusal;
    refusal.out = fmt::format("Invalid quota option : {}\n", args[1]);
    return std::unexpected(std::move(refusal));
  }
  const bool takes_no_value = verb == "enable" || verb == "disable" || verb.starts_with("list");
  if (!takes_no_value && args.size() < 3) return std::unexpected(Refusal::usage());
  if (verb == "disable" &&
      !session.confirm(
          "Disabling quota will delete all the quota configuration. Do you want to continue?"))
    return std::unexpected(Refusal::declined());
  Request request = feature_request(cli_protocol::op::volume_quota, args[0], args.subspan(1));
  request.args["words"][0] = verb;
  return request;
}

Parsed parse_inode_quota(Session&, Args args) {
  if (args.size() != 2 || args[1] != "enable") return std::unexpected(Refusal::usage());
  return feature_request(cli_protocol::op::volume_inode_quota, args[0], args.subspan(1));
}

Output show_quota(const Exchange& exchange) {
  if (exchange.xml) {
    XmlDocument xml;
    xml.begin_envelope(exchange.reply);
    xml.element("cliOp", "volQuota");
    return document(xml.finish());
  }
  return show_message(exchange,
                      fmt::format("quota command failed : {}\n", exchange.reply.op_errstr));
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
      {.words = "volume quota",
       .usage = pattern::quota_usage,
       .parse = parse_quota,
       .show = show_quota},
      {.words = "volume inode-quota",
       .usage = pattern::inode_quota,
       .parse = parse_inode_quota,
       .show = show_quota},
      {.words = "volume geo-replication",
       .usage = pattern::volume_geo_replication,
       .parse = parse_geo_replication,
       .show = show_geo_replication},
  };
  return commands;
}

}  // namespace ashlar::cli
