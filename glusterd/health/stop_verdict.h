// Decides whether a node can be stopped, without any I/O. See docs/guide/rebooting.md.
#pragma once

#include <cstddef>
#include <map>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "glusterd/heal/set_survey.h"
#include "glusterd/health/pool_report.h"

namespace ashlar::glusterd {

/// A process that is connected to a brick. It has one session for each of its graphs.
struct BrickClient {
  std::size_t sessions = 0;
  std::size_t reopening = 0;  ///< The sessions that are still reopening their files.
  bool is_silent = false;     ///< It has not answered the brick's ping.
};
/// By a description of the process, which is the same on all bricks.
using BrickClients = std::map<std::string, BrickClient>;

/// The state of a set that has a brick or its thin arbiter on the node that is to stop.
struct SetFacts {
  /// By brick. An element is empty unless the brick is online and has answered.
  std::vector<std::optional<BrickClients>> clients = {};
  /// The copies on that node are leaving.
  SetSurvey survey = {};
  bool is_survey_cut_short = false;
  std::string deleted_files = {};  ///< See deleted_files_at_risk().
  /// The positions of the bricks that run, but cannot be relied on for the next change.
  std::set<std::size_t> full = {}, crashing = {};
};

struct VolumeToCheck {
  Volume volume;                              ///< It is started.
  std::map<std::size_t, SetFacts> sets = {};  ///< By number; those for which needs_facts() holds.
  bool loses_thin_arbiter = false;     ///< The thin arbiter runs on the node that is to stop.
  std::vector<Finding> refusals = {};  ///< See survey_refused_hosts().
};

/// Whether the set has a brick or its thin arbiter on the node, and could do without that node if
/// all went well.
bool needs_facts(const VolumeToCheck& checked, std::span<const Brick> set, const Gfid& node);
/// Whether the bricks that stay, and are not known to be offline, full or stale, form a quorum.
bool has_current_quorum(const VolumeToCheck& checked, const SetFacts& facts,
                        const SetSurvey& survey);

/// Returns the reply to `peer-ok-to-stop`. `members` are all nodes, and include `node`.
/// quorum_ratio  the option cluster.server-quorum-ratio, or null
nlohmann::json stop_verdict(const Gfid& node, const std::vector<PoolMember>& members,
                            const std::vector<VolumeToCheck>& volumes,
                            const std::string* quorum_ratio);

}  // namespace ashlar::glusterd
