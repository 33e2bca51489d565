// Parses the command line of glusterfs and glusterfsd.
#pragma once

#include "client/arguments.h"

namespace ashlar {

/// errors  inval, with the culprit and the remedy; the text is for standard error
Result<Arguments> parse_arguments(int argc, char** argv);

}  // namespace ashlar
