// Blames new replicas for the changes of clients that do not know them yet
// (docs/internals/generations.md).
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "core/xlator.h"
#include "protocol/cluster/generation.h"
#include "protocol/fops/effects.h"
#include "xlators/protocol/server/session.h"

namespace ashlar::server {

/// The replicas that this brick's set has gained since the brick started.
///
/// Promise  a replica that a client's graph lacks is blamed for each of its changes. The blame
///          follows the change, and heal withdraws only the blame that preceded its copy.
///          The reply does not wait for a blame that the disk has refused.
class AddedReplicas {
 public:
  /// Takes the values of the option ashlar.replicas before and after a reconfiguration.
  void follow(std::string_view before, std::string_view after, std::string_view generation);
  /// Whether the session's graph lacks one of these replicas.
  bool is_late(const Session& session) const;
  /// features/index repeats a blame that the disk refuses.
  /// Suspends; cost 1 xattrop for each changed object and directory
  void blame(Session& session, const Call& call, const Effects& effects) const;

 private:
  bool lacks(const Session& session, const std::string& replica) const;

  /// For each replica, the generation in which this brick learned of it.
  std::map<std::string, generation::Generation> additions_;
};

}  // namespace ashlar::server
