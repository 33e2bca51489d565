// The volume check: finds and repairs objects that no lookup reaches, while the volume is in use
// (docs/internals/volume-check.md).
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "client/check/position.h"
#include "core/xlator.h"
#include "protocol/check/messages.h"

namespace ashlar::fsck {

struct Settings {
  Mode mode = Mode::report;
  /// Objects that changed more recently are ignored.
  std::int64_t min_age_s = 3600;
  /// How many names of shards are kept in memory.
  std::uint64_t shard_names_max = 500'000;
  /// Fails if the bricks of the volume are no longer those of the graph. It may suspend.
  std::function<Result<Void>()> confirm_graph;
  std::function<void(const Finding&)> on_finding;
  /// Receives a sentence for each thing that could not be checked or repaired.
  std::function<void(const std::string&)> on_problem;
  std::function<void(const std::string&)> on_progress = [](const std::string&) {};
  /// Receives the progress in thousandths, and the position if a later run may continue from it.
  /// Each call invalidates the earlier positions, and ends the check with its error if it cannot.
  /// It must not suspend.
  std::function<Result<Void>(std::uint64_t, const std::optional<Position>&)> on_position = {};
  Nanos position_interval = std::chrono::seconds(2);
  /// Is ignored unless it fits this check and the volume's bricks.
  std::optional<Position> earlier_position = {};
};

struct Summary {
  std::uint64_t objects = 0;
  std::uint64_t problems = 0;
  std::uint64_t skipped = 0;  ///< Suspects that await self-heal.
  std::uint64_t young = 0;    ///< Findings that were ignored because of their age.
  bool is_continued = false;  ///< It began at Settings::earlier_position.
  bool is_read_only = false;  ///< The findings were only reported, whatever the mode.

  bool is_complete() const { return problems == 0 && skipped == 0; }
};

/// Runs the three passes on a client graph that ends with shard or distribute. Suspends.
/// errors  the check was refused or has ended early; the detail is a sentence for the user
Result<Void> run(Xlator& top, const Settings& settings, Summary& summary);

}  // namespace ashlar::fsck
