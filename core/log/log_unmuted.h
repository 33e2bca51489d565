// Logging without the rate limit.
#pragma once

#include "core/log.h"

namespace ashlar::log_sink {

/// As write, but never muted: for lines that an operator has asked for one by one.
void write_unmuted(LogLevel level, std::string_view name, std::string_view text,
                   const std::source_location& where = std::source_location::current());

}  // namespace ashlar::log_sink
