// Reports a violated invariant and aborts.
#include "core/check.h"

#include <cstdio>
#include <cstdlib>

namespace ashlar {

void check_failed(const char* promise, const std::source_location& where) {
  std::fprintf(stderr, "%s:%u: %s: broken promise: %s\n", where.file_name(), where.line(),
               where.function_name(), promise);
  std::abort();
}

}  // namespace ashlar
