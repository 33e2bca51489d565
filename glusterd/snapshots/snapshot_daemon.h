// The snapshot daemon (snapd), which serves the .snaps directories of a volume.
#pragma once

#include <string>

#include "glusterd/services/handshake_program.h"
#include "glusterd/services/portmap.h"
#include "glusterd/services/volume_daemons.h"

namespace ashlar::glusterd {

/// It runs on every node while features.uss is on, because a client uses the one on its volfile
/// server. The arguments must outlive the result.
VolumeDaemons::Kind snapshot_daemon(const Settings& settings, const Portmap& portmap);

/// The name under which the daemon registers its port.
inline std::string snapshot_daemon_name(const std::string& volume) { return "snapd-" + volume; }

/// The daemon's volfile with the list of active snapshots. The daemon follows it like any option.
std::optional<Spec> snapshot_daemon_volfile(const ClusterState& state, const std::string& name,
                                            bool is_trusted);

}  // namespace ashlar::glusterd
