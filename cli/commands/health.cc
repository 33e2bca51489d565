// The command health, which shows the state of the whole pool and mutes problems.
#include "cli/render/health.h"

#include <fmt/format.h>
#include <unistd.h>

#include <chrono>
#include <nlohmann/json.hpp>
#include <span>
#include <string>
#include <thread>

#include "cli/commands/command.h"
#include "cli/commands/patterns.h"
#include "cli/render/document.h"
#include "cli/render/fields.h"
#include "cli/render/show.h"
#include "cli/shell/session.h"
#include "core/text/units.h"
#include "protocol/cli_protocol.h"
#include "protocol/json/bytes.h"

namespace ashlar::cli {
namespace {

constexpr int health_unknown = 3;  // the exit status when there is no report

/// With `--watch`, each document takes one line.
std::string health_json(const Json& document, bool is_watching) {
  return json_bytes::print(document, is_watching ? -1 : 2) + "\n";
}

Output no_health_report(const Options& options, int op_errno, const std::string& reason,
                        bool is_watching) {
  if (!options.json)
    return {.out = "", .err = "health: failed: " + reason + "\n", .exit_code = health_unknown};
  const Json document = {{"opRet", -1}, {"opErrno", op_errno}, {"opErrstr", reason}};
  return {.out = health_json(document, is_watching), .err = "", .exit_code = health_unknown};
}

Output health_once(Session& session, bool is_watching, bool is_detailed) {
  const Options& options = session.options();
  const auto failed = [&](int op_errno, const std::string& reason) {
    return no_health_report(options, op_errno, reason, is_watching);
  };
  const Result<Reply> reply =
      session.call(request(cli_protocol::op::health, {{"fresh", !is_watching}}));
  if (!reply && ::geteuid() != 0)
    return failed(static_cast<int>(reply.error().code), "run it as root on a node of the pool");
  if (!reply)
    return failed(static_cast<int>(reply.error().code),
                  fmt::format("glusterd does not answer: {}. Start it with 'systemctl start "
                              "glusterd', or run this command on another node",
                              describe(reply.error())));
  if (reply->op_ret != 0)
    return failed(reply->op_errno, reply->op_errstr.empty() ? "run it as root on a node of the pool"
                                                            : reply->op_errstr);
  try {
    const std::string& verdict = text(reply->data, "verdict");
    const Json document = {{"opRet", 0}, {"opErrno", 0}, {"opErrstr", ""}, {"health", reply->data}};
    return {.out = options.json
                       ? health_json(document, is_watching)
                       : render_text_health(reply->data, session.console().shows_on_terminal(),
                                            is_detailed),
            .err = "",
            .exit_code = verdict == "critical" ? 2 : int{verdict == "degraded"}};
  } catch (const BadReply& bad) {
    return failed(
        0, fmt::format("{}; do gluster and glusterd come from the same release?", bad.what()));
  }
}

/// Runs until a signal ends the process. It outlasts a restart of glusterd.
[[noreturn]] void watch_health(Session& session, bool is_detailed) {
  Console& console = session.console();
  const bool is_json = session.options().json;
  const bool redraws = !is_json && console.shows_on_terminal();
  for (;;) {
    const Output shown = health_once(session, true, is_detailed);
    console.out((redraws ? "\033[H\033[2J" : "") + shown.out + (is_json || redraws ? "" : "\n"));
    console.err(shown.err);
    std::this_thread::sleep_for(std::chrono::seconds(2));
  }
}

Output health(Session& session, Args args) {
  const bool is_detailed = !args.empty() && args[0] == "detail";
  if (is_detailed) args = args.subspan(1);
  const bool is_watching = args.size() == 1 && args[0] == "--watch";
  if (!args.empty() && !is_watching)
    return {
        .out = "",
        .err = fmt::format("\nUsage:\n{}\n{}\n{}\n{}\n\n", pattern::health, pattern::health_detail,
                           pattern::health_mute, pattern::health_unmute),
        .exit_code = health_unknown};
  if (session.options().xml && !session.options().json)
    return no_health_report(session.options(), 0, "there is no XML form; use --json", false);
  if (is_watching) watch_health(session, is_detailed);
  return health_once(session, false, is_detailed);
}

/// `scope` is empty, or the word "volume" and a name.
Parsed mute_request(std::string_view operation, Json args, Args scope) {
  if (!scope.empty() && (scope.size() != 2 || scope[0] != "volume" || scope[1].empty()))
    return std::unexpected(Refusal::usage());
  args["volname"] = scope.empty() ? "" : scope[1];
  return request(operation, std::move(args));
}

Parsed parse_mute(Session&, Args args) {
  if (args.size() < 2) return std::unexpected(Refusal::usage());
  return mute_request(cli_protocol::op::health_mute, {{"code", args[0]}, {"duration", args[1]}},
                      args.subspan(2));
}

Parsed parse_unmute(Session&, Args args) {
  if (args.empty()) return std::unexpected(Refusal::usage());
  return mute_request(cli_protocol::op::health_unmute, {{"code", args[0]}}, args.subspan(1));
}

Output show_mute(const Exchange& exchange) {
  if (exchange.failed()) return show_message(exchange, failed_line("health mute", exchange.reply));
  const std::int64_t until_s = number(exchange.reply.data, "until");
  if (!exchange.xml)
    return success(
        fmt::format("health mute: success: muted until {}\n", units::local_time_text(until_s)));
  Element body("healthMute");
  body.add("until", until_s);
  return document(exchange.reply, std::move(body));
}

Output show_unmute(const Exchange& exchange) {
  return show_simple(exchange, {"health unmute", "healthUnmute", "success", ""});
}

}  // namespace

std::span<const Command> health_commands() {
  static constexpr Command commands[] = {
      {.words = "health", .usage = pattern::health, .local = health, .timeout_s = 10},
      {.words = "health mute",
       .usage = pattern::health_mute,
       .parse = parse_mute,
       .show = show_mute},
      {.words = "health unmute",
       .usage = pattern::health_unmute,
       .parse = parse_unmute,
       .show = show_unmute},
  };
  return commands;
}

}  // namespace ashlar::cli
