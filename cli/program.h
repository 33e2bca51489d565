// The entry point of the gluster command, separate from main() so that tests can call it.
#pragma once

#include <functional>
#include <memory>
#include <span>
#include <string>

#include "cli/options.h"
#include "cli/server.h"
#include "cli/shell/console.h"

namespace ashlar::cli {

/// The program's access to the console, the log and glusterd. Tests substitute their own.
struct Environment {
  Console& console;
  /// Whether lines are typed by a person.
  bool is_terminal = false;
  /// Opens the log; false when it cannot be opened.
  std::function<bool(const Options&)> open_log;
  std::function<std::unique_ptr<Server>(const Options&)> connect;
};

/// Runs one command, or an interactive session if no command is given.
/// arguments  without the program's name
int run_program(std::span<const std::string> arguments, const Environment& environment);

}  // namespace ashlar::cli
