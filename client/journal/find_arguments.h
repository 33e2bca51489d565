// The command line of glusterfind; docs/man/glusterfind.8 describes it.
#pragma once

#include <cstdint>
#include <string>

#include "core/result.h"

namespace ashlar::journal {

struct FindArguments {
  std::string command;  ///< create, delete, list, pre, query, post, or help.
  std::string session, volume, outfile;
  bool is_debug = false, is_forced = false, resets_time = false, regenerates = false;
  bool is_full = false, is_raw = false, needs_all_bricks = false, is_namespace_only = false;
  std::string prefix = ".", full_tag = "NEW", type = "both", separator = " ";
  std::int64_t since_s = 0, end_s = 0;  ///< 0: not given.
};

extern const char* const find_usage;

/// The detail of an error says what is wrong.
Result<FindArguments> parse_find_arguments(int argc, char** argv);

}  // namespace ashlar::journal
