// The problems that a health report lists, and the verdict that follows from them.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "glusterd/report/problem_kinds.h"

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
  std::string code = {};
  /// The nodes whose outage explains the problem. If it is empty, they are `nodes`.
  std::vector<std::string> causes = {};
  std::string silenced_by = {};  // "mute", "maintenance", or empty
  std::int64_t muted_until_s = 0;
};

inline Problem make_problem(const ProblemKind& kind, Severity severity, std::string text,
                            std::string remedy) {
  return {.severity = severity,
          .topic = std::string(kind.topic),
          .text = std::move(text),
          .remedy = std::move(remedy),
          .code = std::string(kind.code)};
}

inline Severity worst_of(const std::vector<Problem>& problems) {
  Severity worst = Severity::healthy;
  for (const Problem& problem : problems) worst = std::max(worst, problem.severity);
  return worst;
}

}  // namespace ashlar::glusterd
