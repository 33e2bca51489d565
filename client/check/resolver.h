// Turns the suspects of all passes into findings, and decides which of them are repaired.
#pragma once

#include <functional>
#include <set>
#include <span>
#include <string>
#include <tuple>
#include <vector>

#include "client/check/check.h"
#include "client/check/volume.h"
#include "protocol/qos/pacer.h"

namespace ashlar::fsck {

/// All methods that take suspects suspend, and fail only if the whole check must end.
class Resolver {
 public:
  using Examine = std::function<Result<Verdict>(const Suspect&, Mode)>;

  Resolver(Volume& volume, const Settings& settings, Summary& summary)
      : volume_(volume), settings_(settings), summary_(summary) {}

  /// Examines each suspect without a change. If it is a finding that may be repaired, confirms that
  /// the volume is still the one that the examination has seen, and examines it again in the mode
  /// of the check.
  /// is_certain  false if an earlier problem may have made healthy objects look like these
  Result<Void> resolve(std::span<const Suspect> suspects, const Examine& examine,
                       bool is_certain = true);
  void report(const Finding& finding);
  /// Reports the findings of an earlier run. report() does not repeat them.
  void restore(const std::vector<Finding>& findings);
  const std::vector<Finding>& findings() const { return findings_; }
  void add_problem(const std::string& text);
  /// Records the failure of a request. A repair ends if the cause is a brick that has gone.
  Result<Void> add_failure(std::string_view object, const Error& error);
  /// Fails if the volume's bricks have changed or failed since the start.
  Result<Void> confirm_volume();

  bool repairs() const { return settings_.mode != Mode::report && !summary_.is_read_only; }
  bool has_problems() const { return summary_.problems > 0; }
  /// Yields to clients. The caller must hold no locks.
  void pause() { pacer_.pause(); }

 private:
  Result<Verdict> confirm(const Suspect& suspect, const Examine& examine);
  Result<Void> repair(const Suspect& suspect, const Finding& finding, const Examine& examine);
  bool is_young(std::int64_t age_s) const {
    return settings_.min_age_s > 0 && age_s < settings_.min_age_s;
  }

  Volume& volume_;
  const Settings& settings_;
  Summary& summary_;
  const Log log_{"check"};
  qos::Pacer pacer_ = qos::Pacer::below(volume_.top());
  /// Objects whose ctime a repair has advanced. They were old enough before.
  std::set<Gfid> touched_;
  std::vector<Finding> findings_;
  /// The path, the condition and `is_repaired` of each finding of the earlier run.
  std::set<std::tuple<std::string, std::string, bool>> restored_;
};

}  // namespace ashlar::fsck
