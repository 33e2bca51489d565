// The problems that a health report lists, and the verdict that follows from them.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace ashlar::glusterd {

/// warning   nothing has failed yet
/// degraded  something has failed, but all files are available
/// critical  some files are unavailable, or the configuration cannot be changed
enum class Severity : std::uint8_t { healthy, warning, degraded, critical };

inline const char* severity_name(Severity severity) {
  constexpr const char* names[] = {"healthy", "warning", "degraded", "critical"};
  return names[static_cast<std::size_t>(severity)];
}

struct Problem {
  Severity severity = Severity::warning;
  std::string topic, text, remedy;
  std::string volume;              // empty if it is not about one volume
  std::vector<std::string> nodes;  // where it is, or which nodes have found it
};

inline Severity worst_of(const std::vector<Problem>& problems) {
  Severity worst = Severity::healthy;
  for (const Problem& problem : problems) worst = std::max(worst, problem.severity);
  return worst;
}

}  // namespace ashlar::glusterd
