// The program gluster-eventsapi, which is another name of gluster. Its commands, tables and exit
// codes are those of GlusterFS's program of that name.
#pragma once

#include <span>
#include <string>

#include "cli/program.h"

namespace ashlar::cli {

/// arguments  without the program's name
int run_events_api(std::span<const std::string> arguments, const Environment& environment);

}  // namespace ashlar::cli
