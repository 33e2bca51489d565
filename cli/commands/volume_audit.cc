// The command volume audit. It needs a client graph, so another program (client/journal/audit.cc)
// does the work and prints the result.
#include <fmt/format.h>

#include <string>
#include <vector>

#include "cli/commands/command.h"
#include "cli/commands/patterns.h"
#include "cli/commands/programs.h"
#include "cli/shell/session.h"

namespace ashlar::cli {
namespace {

Output run_audit(Session& session, Args args) {
  if (args.empty() || args.size() == 2)
    return {.err = fmt::format("\nUsage:\n{}\n\n", pattern::volume_audit), .exit_code = 1};
  const Options& options = session.options();
  if (!options.remote_host.empty())
    return {.err = "volume audit: failed: run the command on a node of the pool\n", .exit_code = 1};
  if (options.xml && !options.json)
    return {.err = "volume audit: failed: there is no XML form; use --json\n", .exit_code = 1};
  Words words = {options.json ? "json" : "text"};
  words.insert(words.end(), args.begin(), args.end());
  const Result<int> status = run_libexec_program("audit", std::move(words));
  if (!status)
    return {.err = fmt::format("volume audit: failed: {}\n", status.error().detail),
            .exit_code = 1};
  return {.exit_code = *status == 0 ? 0 : 1};
}

}  // namespace

std::span<const Command> volume_audit_commands() {
  static constexpr Command commands[] = {
      {.words = "volume audit", .usage = pattern::volume_audit, .local = run_audit},
  };
  return commands;
}

}  // namespace ashlar::cli
