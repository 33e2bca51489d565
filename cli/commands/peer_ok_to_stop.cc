// The command peer ok-to-stop, which tells whether a node can be stopped without an outage.
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <span>
#include <string>
#include <thread>
#include <utility>

#include "cli/commands/command.h"
#include "cli/commands/patterns.h"
#include "cli/render/document.h"
#include "cli/render/fields.h"
#include "cli/render/show.h"
#include "cli/shell/session.h"
#include "core/text/units.h"
#include "protocol/cli_protocol.h"

namespace ashlar::cli {
namespace {

constexpr int stop_refused = 1, stop_undecided = 2;  // exit statuses

struct StopAnswer {
  Output output;
  bool may_change = false;  ///< Waiting may lead to another answer.
};

bool wants_document(const Session& session) {
  return session.options().xml || session.options().json;
}

Output no_stop_verdict(const Session& session, int op_errno, const std::string& reason) {
  const Reply reply{.op_ret = -1, .op_errno = op_errno, .op_errstr = reason};
  if (wants_document(session)) return document(envelope(reply), stop_undecided);
  return {.out = "", .err = failed_line("peer ok-to-stop", reply), .exit_code = stop_undecided};
}

Output xml_stop_verdict(const Reply& reply) {
  Element body("okToStop", {"obstacle", "warning"});
  for (const char* name : {"hostname", "uuid"}) body.add(name, text(reply.data, name));
  body.add("ok", flag(reply.data, "ok"));
  for (const Json& obstacle : list(reply.data, "obstacles")) {
    Element& item = body.group("obstacle");
    for (const char* name : {"code", "volume", "text", "remedy"})
      item.add(name, text(obstacle, name));
    item.add("permanent", flag(obstacle, "is_permanent"));
  }
  for (const Json& warning : list(reply.data, "warnings")) body.add("warning", as_text(warning));
  return document(reply, std::move(body));
}

Output text_stop_verdict(const Json& verdict) {
  std::string lines = fmt::format("peer ok-to-stop: {} {}\n", text(verdict, "hostname"),
                                  flag(verdict, "ok") ? "can be stopped" : "cannot be stopped now");
  for (const Json& obstacle : list(verdict, "obstacles"))
    lines += fmt::format("  {}: {}\n    {}\n", text(obstacle, "code"), text(obstacle, "text"),
                         text(obstacle, "remedy"));
  for (const Json& warning : list(verdict, "warnings"))
    lines += fmt::format("Note: {}\n", as_text(warning));
  return success(lines);
}

StopAnswer ask_ok_to_stop(Session& session, const std::string& host) {
  const Result<Reply> reply =
      session.call(request(cli_protocol::op::peer_ok_to_stop, {{"hostname", host}}));
  const std::string needs_root = "run it as root on a node of the pool";
  if (!reply && ::geteuid() != 0)
    return {no_stop_verdict(session, static_cast<int>(reply.error().code), needs_root)};
  if (!reply)
    return {no_stop_verdict(session, static_cast<int>(reply.error().code),
                            fmt::format("glusterd does not answer: {}. Start it, or run this "
                                        "command on another node",
                                        describe(reply.error()))),
            true};
  if (reply->op_ret != 0)
    return {no_stop_verdict(session, reply->op_errno,
                            reply->op_errstr.empty() ? needs_root : reply->op_errstr)};
  try {
    Output output =
        wants_document(session) ? xml_stop_verdict(*reply) : text_stop_verdict(reply->data);
    output.exit_code = flag(reply->data, "ok") ? 0 : stop_refused;
    const auto is_permanent = [](const Json& one) { return flag(one, "is_permanent"); };
    return {std::move(output), !std::ranges::all_of(list(reply->data, "obstacles"), is_permanent)};
  } catch (const BadReply& bad) {
    return {no_stop_verdict(
        session, 0,
        fmt::format("{}; do gluster and glusterd come from the same release?", bad.what()))};
  }
}

Output peer_ok_to_stop(Session& session, Args args) {
  const bool waits = args.size() == 3 && args[1] == "wait";
  const std::int64_t wait_s = waits ? units::parse_whole_seconds(args[2]).value_or(-1) : 0;
  if ((args.size() != 1 && !waits) || wait_s < 0 || wait_s > INT32_MAX)
    return {.out = "",
            .err = fmt::format("{}\nUsage:\n{}\n\n",
                               waits ? args[2] + " is not a duration such as 90s or 10m\n" : "",
                               pattern::peer_ok_to_stop),
            .exit_code = stop_undecided};
  const auto until = std::chrono::steady_clock::now() + std::chrono::seconds(wait_s);
  for (;;) {
    StopAnswer answer = ask_ok_to_stop(session, args[0]);
    if (!answer.may_change || std::chrono::steady_clock::now() >= until) {
      if (waits) session.show_progress("");
      return std::move(answer.output);
    }
    session.show_progress(fmt::format("Waiting until {} can be stopped", args[0]));
    std::this_thread::sleep_for(std::chrono::seconds(1));
  }
}

}  // namespace

std::span<const Command> peer_stop_commands() {
  static constexpr Command commands[] = {
      {.words = "peer ok-to-stop", .usage = pattern::peer_ok_to_stop, .local = peer_ok_to_stop},
  };
  return commands;
}

}  // namespace ashlar::cli
