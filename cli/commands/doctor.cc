// The commands doctor and system check-classic, which print problems and their remedies.
#include <fmt/format.h>

#include <algorithm>
#include <fstream>
#include <string_view>

#include "cli/commands/check_classic.h"
#include "cli/commands/command.h"
#include "cli/commands/patterns.h"
#include "cli/render/document.h"
#include "cli/render/fields.h"
#include "cli/render/show.h"
#include "cli/shell/session.h"

namespace ashlar::cli {
namespace {

/// The last line of glusterd's log that reports an error; empty when there is none.
std::string last_error_of_daemon() {
  std::ifstream log("/var/log/glusterfs/glusterd.log");
  std::string found;
  for (std::string line; std::getline(log, line);)
    if (line.find("] E [") != std::string::npos) found = line;
  return found;
}

/// The findings when glusterd does not reply: no other check can run without it.
Reply without_daemon(const std::string& socket, const std::string& reason) {
  const std::string error = last_error_of_daemon();
  const Json finding = {
      {"topic", "daemon"},
      {"state", "problem"},
      {"text", fmt::format("glusterd does not answer on {}: {}{}{}", socket, reason,
                           error.empty() ? "" : ". The last error in its log: ", error)},
      {"remedy",
       "Start it with 'systemctl start glusterd' or 'glusterd'. If it does not stay up, "
       "the end of /var/log/glusterfs/glusterd.log says why"}};
  return {.data = {{"findings", Json::array({finding})}}};
}

std::int64_t count_of(const Json& findings, std::string_view state) {
  std::int64_t count = 0;
  for (const Json& one : findings) count += text(one, "state") == state ? 1 : 0;
  return count;
}

std::string one_line(std::string text) {
  std::ranges::replace(text, '\n', ' ');
  return name_text::for_terminal(text);
}

std::string findings_text(const Json& findings) {
  std::string lines;
  for (const char* state : {"problem", "warning", "note", "good"}) {
    for (const Json& one : findings) {
      if (text(one, "state") != state) continue;
      lines +=
          fmt::format("{:<8} {}: {}\n", state, text(one, "topic"), one_line(text(one, "text")));
      const std::string remedy = shown_name(one, "remedy");
      if (!remedy.empty()) lines += fmt::format("{:<8} {}.\n", "", remedy);
    }
  }
  const std::int64_t problems = count_of(findings, "problem");
  const std::int64_t warnings = count_of(findings, "warning");
  if (problems + warnings == 0) return lines + "All is well.\n";
  return lines + fmt::format("{} problem{}, {} warning{}.\n", problems, problems == 1 ? "" : "s",
                             warnings, warnings == 1 ? "" : "s");
}

Element findings_xml(const Json& findings) {
  Element body("doctor");
  body.add("problems", count_of(findings, "problem"));
  body.add("warnings", count_of(findings, "warning"));
  Element& checks = body.group("checks", {"check"});
  for (const Json& one : findings) {
    Element& item = checks.group("check");
    for (const char* name : {"topic", "state", "text", "remedy"}) item.add(name, text(one, name));
  }
  return body;
}

Output show_findings(const Options& options, const Reply& reply) {
  const Json& findings = list(reply.data, "findings");
  const bool is_document = options.xml || options.json;
  Output output =
      is_document ? document(reply, findings_xml(findings)) : success(findings_text(findings));
  output.exit_code = count_of(findings, "problem") == 0 ? 0 : 1;
  return output;
}

Output doctor(Session& session, Args args) {
  const Options& options = session.options();
  if (!args.empty())
    return {.out = "", .err = fmt::format("\nUsage:\n{}\n\n", pattern::doctor), .exit_code = 1};
  const Result<Reply> answer = session.call(request(cli_protocol::op::doctor));
  const Reply reply =
      answer ? *answer : without_daemon(options.socket_path, describe(answer.error()));
  if (reply.op_ret != 0) return {.out = "", .err = failed_line("doctor", reply), .exit_code = 1};
  return show_findings(options, reply);
}

Output check_classic(Session& session, Args args) {
  if (args.size() > 1 || (args.size() == 1 && args[0].empty()))
    return {.out = "",
            .err = fmt::format("\nUsage:\n{}\n\n", pattern::system_check_classic),
            .exit_code = 1};
  const Result<Reply> reply = run_classic_check(args.empty() ? "/var/lib/glusterd" : args[0]);
  if (reply) return show_findings(session.options(), *reply);
  return {.out = "",
          .err = fmt::format("system check-classic: failed: {}\n", describe(reply.error())),
          .exit_code = 1};
}

}  // namespace

std::span<const Command> doctor_commands() {
  static constexpr Command commands[] = {
      {.words = "doctor", .usage = pattern::doctor, .local = doctor},
      {.words = "system:: check-classic",
       .usage = pattern::system_check_classic,
       .local = check_classic},
  };
  return commands;
}

}  // namespace ashlar::cli
