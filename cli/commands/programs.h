// Runs the programs that do the work of commands which need a client graph.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "core/result.h"

namespace ashlar::cli {

/// Runs a program of Ashlar's libexec directory with the standard streams of this process, and
/// returns its exit status.
/// errors  intr: a signal has ended it · others: it cannot be started. The detail is a sentence for
///         the user.
Result<int> run_libexec_program(std::string_view name, std::vector<std::string> words);

}  // namespace ashlar::cli
