// Reports a violated invariant.
#include "core/check.h"

#include <cstdio>
#include <cstdlib>

#include "core/log.h"
#include "core/log/log_fatal.h"
#include "core/runtime/invariant.h"

namespace ashlar {

void check_failed(const char* promise, const std::source_location& where) {
  std::fprintf(stderr, "%s:%u: %s: broken promise: %s\n", where.file_name(), where.line(),
               where.function_name(), promise);
  if (!log_sink::is_standard_error())
    log_sink::write_fatal({"aborting, because this does not hold: ", promise}, where);
  std::abort();
}

void invariant_failed(const char* statement, const std::source_location& where) {
  log_sink::write(
      LogLevel::critical, "ashlar",
      fmt::format("an internal invariant does not hold: {}; please report this", statement), 0,
      where);
  if (std::getenv("ASHLAR_STRICT_INVARIANTS") != nullptr) check_failed(statement, where);
}

}  // namespace ashlar
