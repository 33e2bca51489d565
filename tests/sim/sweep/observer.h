// The verdict on what clients see after an interrupted operation. It has no tolerances.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/session.h"

namespace ashlar::sim {

/// Each observation must show one of the operation's states, and the same one as the first.
class OutcomeObserver {
 public:
  /// states           the state before the operation, and the state after each of its calls
  /// is_acknowledged  the operation has succeeded, so only the last state is right
  OutcomeObserver(Cluster& cluster, std::vector<State> states, bool is_acknowledged)
      : cluster_(cluster), states_(std::move(states)), is_acknowledged_(is_acknowledged) {}

  /// Lists, looks up and reads everything below the directories "d...". Returns the paths, or
  /// nothing after an error. `when` begins the messages in the trace. Suspends.
  std::optional<std::set<std::string>> observe(std::size_t client, std::string_view when);

 private:
  Result<State> read(Session& session, std::string_view when) const;
  /// Returns an empty text if the state is right.
  std::string_view objection_to(const State& found) const;
  std::string_view kind_of_mixture(const State& found) const;

  Cluster& cluster_;
  const std::vector<State> states_;
  const bool is_acknowledged_;
  std::optional<State> first_;
};

}  // namespace ashlar::sim
