// Runs the volume check with min-age 0 in the histories of the feature "check".
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/check/check.h"
#include "tests/sim/cluster.h"

namespace ashlar::sim {

/// All methods suspend.
class VolumeChecker {
 public:
  explicit VolumeChecker(Cluster& cluster) : cluster_(cluster) {}

  /// Repairs again and again while `work` runs and nothing fails. There must be no finding.
  void check_in_calm(const std::function<void()>& work);
  /// Faults seldom leave a finding, so this creates orphan shards and duplicate names outside the
  /// model. In the end all their data must be readable.
  void plant(const std::string& directory = "planted");
  /// Repairs now and then until end(). Some of these processes are killed.
  void begin();
  void end();
  /// After the final heal: one repair must leave only what needs a purge, and that purge nothing.
  /// `look` compares the volume with the model.
  void check_at_end(const std::function<void()>& heal, const std::function<void()>& look);

 private:
  struct Outcome {
    std::vector<fsck::Finding> findings;
    std::vector<std::string> problems;
  };

  /// Continues the previous run if that was killed.
  Outcome run(fsck::Mode mode, bool may_be_killed);
  std::shared_ptr<Process> start();
  void repeat();
  Result<Void> plant_on(Xlator& distribute, const std::string& name);
  Result<Void> plant_file(Xlator& xlator, const Loc& name);
  void expect_planted_data();
  void expect(const Outcome& outcome, std::string_view when,
              const std::function<bool(const fsck::Finding&)>& is_allowed);

  Cluster& cluster_;
  RandomStream& random_ = cluster_.streams().checks;
  bool is_over_ = false, expects_nothing_ = false;
  std::set<std::string> planted_;                          ///< The content of each file.
  std::vector<std::string> directories_ = {"lost+found"};  ///< Where those files can be.
  std::optional<fsck::Position> position_;                 ///< Of the previous run.
  Condition due_;
  Nursery nursery_;
};

}  // namespace ashlar::sim
