// check(): an assertion that stays on in release builds.
#pragma once

#include <source_location>

namespace ashlar {

/// Prints the violated invariant and its source location, and aborts.
[[noreturn]] void check_failed(const char* promise, const std::source_location& where);

/// Aborts unless `holds`. For internal invariants only: bad input from outside gets an Error.
inline void check(bool holds, const char* promise,
                  const std::source_location& where = std::source_location::current()) {
  if (!holds) [[unlikely]]
    check_failed(promise, where);
}

}  // namespace ashlar
