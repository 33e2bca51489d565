// A session of the gluster command: executes commands with given options, console and glusterd.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "cli/commands/command.h"
#include "cli/options.h"
#include "cli/server.h"
#include "cli/shell/console.h"
#include "core/log.h"

namespace ashlar::cli {

class Session {
 public:
  /// `console` and `server` must outlive the session.
  /// is_terminal  whether standard input is a terminal
  Session(Options options, Console& console, Server& server, bool is_terminal)
      : options_(std::move(options)),
        console_(console),
        server_(server),
        is_terminal_(is_terminal) {}

  /// Runs one command and returns its exit code, 0 to 255.
  int run(const Words& words);
  /// As run, for a line that may carry options of its own (they hold for that line only).
  int run_line(std::string_view line);

  /// Asks the user a yes/no question. In script mode, returns true without asking.
  bool confirm(std::string_view question);
  /// Whether a person is there to answer. A question that earlier releases did not ask is asked
  /// only then, because existing scripts would not answer it.
  bool is_interactive() const { return is_terminal_ && !options_.script_mode; }
  /// Whether a command may read standard input to its end.
  bool has_input_to_itself() const { return !is_terminal_ && !options_.reads_commands; }
  /// Prints a warning that does not stop the command.
  void warn(std::string_view text) {
    if (!text.empty()) console_.err(text);
  }
  /// On a terminal, replaces the line that shows the progress of a command. An empty one ends it.
  void show_progress(std::string_view line);
  /// Sends a request besides the command's own. Errors as in `Server::call`.
  Result<Reply> call(const Request& request);
  /// Logs that `call` failed with `error`, and returns the text to print.
  Refusal no_answer(const Error& error);

  const Options& options() const { return options_; }
  Console& console() { return console_; }
  bool wants_to_quit() const { return wants_to_quit_; }
  void quit() { wants_to_quit_ = true; }

 private:
  int execute(const Command& command, Args args, const Words& words);
  int print(const Output& output);
  int refuse(const Command& command, const Refusal& refusal);
  int report_no_answer(const Command& command, const Error& error);

  Options options_;
  Console& console_;
  Server& server_;
  const bool is_terminal_;
  Log log_{"cli"};
  std::chrono::seconds timeout_{120};
  bool wants_to_quit_ = false;
};

/// The words of a line, split at blanks and tabs; there is no quoting.
Words split_words(std::string_view line);

}  // namespace ashlar::cli
