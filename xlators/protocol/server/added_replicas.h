// Blames new replicas for the changes of clients that do not know them yet
// (docs/internals/generations.md).
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "core/sync.h"
#include "core/xlator.h"
#include "protocol/cluster/generation.h"
#include "protocol/fops/effects.h"
#include "xlators/protocol/server/session.h"

namespace ashlar::server {

/// Whether the client's handshake does not describe its graph, like that of GlusterFS.
inline bool has_unknown_graph(const Session& session) {
  return session.graph_bricks.empty() && session.place.empty();
}

/// The replicas that this brick's set has gained.
///
/// Promise  a replica that a client's graph lacks is blamed for each of its changes. The blame
///          follows the change, and heal withdraws only the blame that preceded its copy.
///          The reply does not wait for a blame that the disk has refused.
class AddedReplicas {
 public:
  /// Takes the options ashlar.replicas and ashlar.generation, at the start and when they change.
  void follow(std::string_view replicas, std::string_view generation);
  /// Adds what earlier processes have left on the brick, and stores the result. Only GlusterFS's
  /// clients need that, because the others leave a brick that starts with a newer generation.
  /// Suspends.
  /// cost  1 getxattr in the life of the process; 1 setxattr and 1 sync if the set has changed
  void load_and_store(Xlator& brick);
  /// A client asks only for the counters of the replicas in its graph.
  void learn_from(Session& session, const Dict& requested) const;
  /// Whether the session's graph lacks one of these replicas.
  bool is_late(const Session& session) const;
  /// features/index repeats a blame that the disk refuses.
  /// Suspends; cost 1 xattrop for each changed object and directory
  void blame(Session& session, const Call& call, const Effects& effects) const;

 private:
  bool lacks(const Session& session, const std::string& replica) const;
  Result<Void> load(Xlator& storage);
  Result<Void> store(Xlator& storage);

  std::set<std::string> replicas_;
  generation::Generation generation_;
  /// For each added replica, the generation in which this brick learned of it.
  std::map<std::string, generation::Generation> additions_;
  std::optional<std::string> stored_;  ///< See late_clients::replicas_xattr; nothing until loaded.
  Mutex storing_;
};

}  // namespace ashlar::server
