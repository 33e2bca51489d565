// Other programs: running them, and finding out about those that run.
#pragma once

#include <sys/types.h>

#include <optional>
#include <string>
#include <vector>

#include "core/fiber.h"
#include "core/result.h"

namespace ashlar::glusterd {

/// Runs the program and waits for its end; gives its exit status, 128 + N for signal N. It has a
/// session of its own, /dev/null for input and output, and no descriptor of ours. Blocks: offload.
/// errors  errno of posix_spawn(3), with the program · timedout: killed after `timeout`
Result<int> run_program(const std::vector<std::string>& arguments, Nanos timeout);

/// The number in a pid file, or nothing. Blocks.
std::optional<pid_t> read_pid_file(const std::string& path);

/// Whether the process exists and is no zombie. Blocks, briefly.
bool is_process_alive(pid_t pid);

/// The words of its command line; empty when it is gone. Blocks, briefly.
std::vector<std::string> process_arguments(pid_t pid);

/// The word after `option` in `arguments`, or "".
std::string argument_after(const std::vector<std::string>& arguments, std::string_view option);

}  // namespace ashlar::glusterd
