// Asks all nodes whether their bricks enforce the current rules, and who is connected without a
// credential. All functions suspend.
#pragma once

#include <set>
#include <string>

#include "glusterd/commands/services.h"

namespace ashlar::glusterd {

/// The members are descriptions for the administrator.
struct AccessSurvey {
  std::set<std::string> unreachable;    ///< Nodes.
  std::set<std::string> late;           ///< Nodes and bricks that have older rules.
  std::set<std::string> strangers;      ///< Clients that a secured pool would refuse.
  std::set<std::string> own_processes;  ///< They have yet to use their node's credential.
  std::set<std::string> rebalanced;     ///< Volumes.
};

/// The handler of op::node_admission, which returns this node's part.
Outcome<nlohmann::json> survey_own_node(Services& services, const Fields& fields);

/// volume  limits the survey to that volume, unless it is empty
AccessSurvey survey_access(Services& services, const std::string& volume = "");

/// Describes the volumes and snapshots that admit clients on the node only because it is a node.
/// Every such client is connected to one glusterd of the pool.
std::set<std::string> volumes_used_as_node(Services& services, const Pool::Node& holder);

/// Repeats the survey until `pending` is empty, or for 30 seconds, and returns the last one.
AccessSurvey await_access(Services& services, std::set<std::string> AccessSurvey::* pending,
                          const std::string& volume = "");

/// The nodes and bricks that have not confirmed the current rules.
std::set<std::string> unconfirmed_in(AccessSurvey survey);

/// Waits until the bricks have the new rules. Returns a reply that names those that do not.
nlohmann::json confirmed_reply(Services& services, const std::string& volume = "");

}  // namespace ashlar::glusterd
