// The gluster command from its arguments to its exit code.
#pragma once

#include <functional>
#include <memory>
#include <span>
#include <string>

#include "cli/options.h"
#include "cli/server.h"
#include "cli/shell/console.h"

namespace ashlar::cli {

/// How the program reaches the world; tests put their own here.
struct Environment {
  Console& console;
  /// Whether lines are typed by a person.
  bool is_terminal = false;
  /// Opens the log; false when it cannot be opened.
  std::function<bool(const Options&)> open_log;
  std::function<std::unique_ptr<Server>(const Options&)> connect;
};

/// Runs one command, or a session when there are no words (`spec/cli.md` §1 and §3).
/// arguments  without the program's name
int run_program(std::span<const std::string> arguments, const Environment& environment);

}  // namespace ashlar::cli
