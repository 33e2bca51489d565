// Handles the options of the gluster command, then runs one command or an interactive session.
#include "cli/program.h"

#include <fmt/format.h>

#include <cerrno>
#include <cstring>

#include "cli/commands/help.h"
#include "cli/shell/editor.h"
#include "cli/shell/session.h"

namespace ashlar::cli {
namespace {

constexpr std::string_view welcome =
    "Welcome to gluster prompt, type 'help' to see the available commands.\n";

/// Runs one command per line. The first failure ends the session, except on a terminal.
int run_session(Session& session, Console& console, bool is_terminal) {
  console.err(welcome);
  if (is_terminal) prepare_line_editor();
  while (!session.wants_to_quit()) {
    const std::optional<std::string> line = console.ask(is_terminal ? "gluster> " : "");
    if (!line) break;
    if (is_terminal) remember_line(*line);
    const int exit_code = session.run_line(*line);
    if (exit_code != 0 && !is_terminal) return exit_code;
  }
  return 0;
}

}  // namespace

int run_program(std::span<const std::string> arguments, const Environment& environment) {
  Console& console = environment.console;
  Options options;
  const auto words = take_options(arguments, options);
  if (!words) {
    console.out(words.error().out);
    console.err(words.error().err);
    return words.error().exit_code;
  }
  if (options.show != Options::Show::nothing) {
    console.out(show_information(options.show).out);
    return 0;
  }
  if (!environment.open_log(options)) {
    console.err(fmt::format("cannot open log file {}: {}; give another --log-file\n",
                            options.log_file, std::strerror(errno)));
    return 1;
  }
  const bool is_session = words->empty();
  options.reads_commands = is_session;
  // Questions cannot be answered when the commands come from a pipe.
  if (is_session && !environment.is_terminal) options.script_mode = true;
  const std::unique_ptr<Server> server = environment.connect(options);
  Session session(options, console, *server, environment.is_terminal);
  return is_session ? run_session(session, console, environment.is_terminal) : session.run(*words);
}

}  // namespace ashlar::cli
