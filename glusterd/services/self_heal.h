// SelfHeal: supervises this node's self-heal daemons. One runs for each started replicated or
// dispersed volume that has a brick on this node.
//
// GlusterFS serves all volumes of a node from one process. Here each volume has its own, so that a
// failure in one volume does not stop the healing of others. The file names are GlusterFS's.
#pragma once

#include <string>

#include "glusterd/services/volume_daemons.h"
#include "protocol/heal.h"

namespace ashlar::glusterd {

/// Whether the volume has redundancy from which a daemon can heal.
bool is_self_heal_compatible(const Volume& volume);
/// The options that switch the daemon on and off for the volume's types of sets.
std::vector<std::string> self_heal_switches(const Volume& volume);

/// Where a brick is in the daemon's graph.
struct HealedPlace {
  std::size_t set = 0, child = 0;
};
/// brick  "HOST:/path"
std::optional<HealedPlace> healed_place_of(const Volume& volume, const std::string& brick);

/// Whether the volume's options allow the daemon to heal.
bool is_self_heal_enabled(const Volume& volume);

/// The names of the volume's self-heal daemon and of its files.
ServiceNames names_of_healer(const Settings& settings, const std::string& volume);
/// The command line of the volume's self-heal daemon.
std::vector<std::string> self_heal_command_line(const Settings& settings,
                                                const ServiceNames& service,
                                                const std::string& volume, const Gfid& node);

class SelfHeal : public VolumeDaemons {
 public:
  /// The arguments must outlive this object.
  SelfHeal(Lane& lane, const Settings& settings, Cluster& cluster);

  struct Facts {
    bool is_online = false;
    pid_t pid = -1;
  };
  Facts facts_of(const std::string& volume) const;
  /// Sends a request to the volume's daemon, starting it first if necessary; see
  /// ServiceProcess::ask. Suspends.
  /// errors  notconn: the volume has no daemon on this node, or the daemon is offline
  Result<nlohmann::json> ask(const std::string& volume, msg::BrickOpProc procedure,
                             const nlohmann::json& question, Nanos wait = std::chrono::seconds(30));
};

}  // namespace ashlar::glusterd
