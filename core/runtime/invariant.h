// invariant(): an assertion whose violation a process in production survives.
#pragma once

#include <source_location>

namespace ashlar {

/// Logs the violation. Aborts if the environment has ASHLAR_STRICT_INVARIANTS, as it does in all
/// tests and in the simulator.
void invariant_failed(const char* statement, const std::source_location& where);

/// Reports `statement` as violated unless `holds`. Use check() where the process cannot continue.
inline void invariant(bool holds, const char* statement,
                      const std::source_location& where = std::source_location::current()) {
  if (!holds) [[unlikely]]
    invariant_failed(statement, where);
}

}  // namespace ashlar
