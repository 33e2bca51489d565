// Helpers that run child processes and inspect running processes.
#pragma once

#include <sys/types.h>

#include <optional>
#include <string>
#include <vector>

#include "core/fiber.h"
#include "core/result.h"

namespace ashlar::glusterd {

/// Runs the program and returns its exit status, or 128 + N if signal N killed it. The child gets
/// its own session and /dev/null as its standard streams, and inherits no descriptor. Blocks.
/// errors  errno of posix_spawn(3), with the program's name · timedout: killed after `timeout`
Result<int> run_program(const std::vector<std::string>& arguments, Nanos timeout);

struct ProgramEnd {
  int status = 0;
  std::string last_error = {};  ///< The last line of its standard error, if the status is not 0.
};
/// Runs the program in the same way, and also returns why it has failed. Blocks.
Result<ProgramEnd> run_for_errors(const std::vector<std::string>& arguments, Nanos timeout);

/// Runs the program in the same way, and returns its standard output. Blocks.
/// errors  as run_program() · io: its exit status is not 0
Result<std::string> program_output(const std::vector<std::string>& arguments, Nanos timeout);

/// The number in a pid file, or nothing. Blocks.
std::optional<pid_t> read_pid_file(const std::string& path);

/// Whether the process exists and is no zombie. Blocks briefly.
bool is_process_alive(pid_t pid);

/// Whether the process has ended except for a thread that is still in a system call, such as a
/// sync. It keeps its files and their locks until then. Blocks briefly.
bool is_process_exiting(pid_t pid);

/// The process's command line; empty if the process is gone. Blocks briefly.
std::vector<std::string> process_arguments(pid_t pid);

/// The word after `option` in `arguments`, or "".
std::string argument_after(const std::vector<std::string>& arguments, std::string_view option);

}  // namespace ashlar::glusterd
