// Parses the command line of glusterfs and glusterfsd.
#pragma once

#include "client/arguments.h"

namespace ashlar {

/// errors  inval, opnotsupp: the text names the option and the remedy, for standard error
Result<Arguments> parse_arguments(int argc, char** argv);

}  // namespace ashlar
