// Parses the command line of glusterfs and glusterfsd.
#pragma once

#include "client/arguments.h"

namespace ashlar {

/// errors  inval, opnotsupp: the text names the option and the remedy, for standard error
Result<Arguments> parse_arguments(int argc, char** argv);

/// An option under its long name. An optional boolean has the value "on" or "off".
struct GivenOption {
  std::string name, value;
  bool operator==(const GivenOption&) const = default;
};

/// Returns the options of a command line, which begins with the program's name, without applying
/// them. errors  inval: an option is unknown
Result<std::vector<GivenOption>> list_options(std::vector<std::string> words);

}  // namespace ashlar
