// The command volume check. It needs a client graph, so another program (client/check/main.cc) does
// the work and prints the result.
#include <fmt/format.h>

#include <algorithm>
#include <string>

#include "cli/commands/command.h"
#include "cli/commands/patterns.h"
#include "cli/commands/programs.h"
#include "cli/render/fields.h"
#include "cli/render/json.h"
#include "cli/shell/session.h"
#include "core/text/units.h"

namespace ashlar::cli {
namespace {

/// The status 1 means that the volume has findings.
constexpr int check_refused = 2;

Output refuse_check(const Session& session, Errno code, std::string_view reason) {
  if (session.options().json)
    return {.out = json_failure(static_cast<int>(code), reason), .exit_code = check_refused};
  return {.err = fmt::format("volume check: failed: {}\n", reason), .exit_code = check_refused};
}

/// errors  the volume does not exist or is not started, or glusterd does not answer
Result<bool> is_rebalancing(Session& session, const std::string& volume) {
  constexpr std::int64_t in_progress = 1, fix_layout_in_progress = 5;
  const Result<Reply> reply = session.call(request(
      cli_protocol::op::volume_status, {{"volname", volume}, {"process", ""}, {"what", "tasks"}}));
  if (!reply) return fail(reply.error().code, {}, "glusterd does not answer; is it running?");
  if (reply->op_ret != 0) return fail(Errno::inval, {}, reply->op_errstr);
  try {
    for (const nlohmann::json& status : list(reply->data, "volumes"))
      for (const nlohmann::json& task : list(status, "tasks")) {
        const std::int64_t code = number(task, "status");
        if ((text(task, "type") == "Rebalance" || text(task, "type") == "Remove brick") &&
            (code == in_progress || code == fix_layout_in_progress))
          return true;
      }
  } catch (const BadReply& bad) {
    return fail(Errno::proto, {}, fmt::format("glusterd's answer is invalid: {}", bad.what()));
  }
  return false;
}

Output run_volume_check(Session& session, Args args) {
  const bool has_mode = args.size() > 1 && (args[1] == "repair" || args[1] == "purge");
  const Args rest = args.subspan(std::min<std::size_t>(args.size(), has_mode ? 2 : 1));
  if (args.empty() || (!rest.empty() && (rest.size() != 2 || rest[0] != "min-age")))
    return {.err = fmt::format("\nUsage:\n{}\n\n", pattern::volume_check),
            .exit_code = check_refused};
  const std::string &volume = args[0], mode = has_mode ? args[1] : "report";
  const Result<std::int64_t> min_age_s = units::parse_whole_seconds(rest.empty() ? "1h" : rest[1]);
  if (!min_age_s)
    return refuse_check(session, Errno::inval,
                        fmt::format("{} is no age; give {}", rest[1], min_age_s.error().detail));
  const Options& options = session.options();
  if (!options.remote_host.empty())
    return refuse_check(session, Errno::inval, "run the command on a node of the pool");
  if (options.xml && !options.json)
    return refuse_check(session, Errno::inval, "there is no XML form; use --json");
  Words words = {options.json ? "json" : "text", volume, mode, std::to_string(*min_age_s)};
  const Result<bool> is_busy = is_rebalancing(session, volume);
  if (!is_busy) return refuse_check(session, is_busy.error().code, is_busy.error().detail);
  if (*is_busy) words.emplace_back("a rebalance or remove-brick is running; wait for its end");
  if (*is_busy && has_mode) return refuse_check(session, Errno::busy, words.back());
  if (mode == "purge" &&
      !session.confirm("A purge deletes data that the volume cannot read, and can lose what a "
                       "client is writing to a damaged file. Do you want to continue?"))
    return {.exit_code = check_refused};
  const Result<int> status = run_libexec_program("check", std::move(words));
  if (!status) return refuse_check(session, status.error().code, status.error().detail);
  return {.exit_code = std::min(*status, check_refused)};
}

}  // namespace

std::span<const Command> volume_check_commands() {
  static constexpr Command commands[] = {
      {.words = "volume check", .usage = pattern::volume_check, .local = run_volume_check},
  };
  return commands;
}

}  // namespace ashlar::cli
