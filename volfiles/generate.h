// Generates the volfiles of a volume's processes: bricks, clients and daemons.
#pragma once

#include <string_view>

#include "volfiles/volfile.h"
#include "volfiles/volume.h"

namespace ashlar {

// All functions are pure: the same volume gives the same text on every node. None of them fails.
// Option values are expected to have passed validate_volume_setting; a switch whose value is not a
// boolean counts as its default. The graphs are generated as GlusterFS 10 does, and tested against
// its output.

/// The brick process's graph: posix at the bottom, protocol/server on top.
/// brick               one of `volume`
/// shared_brick_count  bricks of this volume on this node on the same file system; 0 on other nodes
/// working_directory   glusterd's, without a slash at the end
Volfile brick_volfile(const Volume& volume, const Brick& brick, int shared_brick_count,
                      std::string_view working_directory = "/var/lib/glusterd");

/// The graph of mounts and libgfapi.
/// is_trusted  for clients on nodes of the pool: the leaves carry the volume's credentials
Volfile client_volfile(const Volume& volume, bool is_trusted);
/// The same over one of the transports of a tcp,rdma volume.
Volfile client_volfile(const Volume& volume, bool is_trusted, VolumeTransport transport);

/// The self-heal daemon's graph; meaningful for replicate and disperse.
Volfile self_heal_volfile(const Volume& whole);

/// The rebalance process's graph.
Volfile rebalance_volfile(const Volume& volume);

/// The snapshot daemon's graph.
Volfile snapd_volfile(const Volume& volume);

/// The graph of the proxy in front of a volume.
Volfile gfproxyd_volfile(const Volume& volume);

/// The graph of clients of that proxy; they are trusted.
Volfile gfproxy_client_volfile(const Volume& volume);

}  // namespace ashlar
