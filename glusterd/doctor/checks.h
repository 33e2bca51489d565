// The checks of `gluster doctor`. Each suspends, takes some seconds at most, and changes nothing.
#pragma once

#include "glusterd/commands/operation.h"
#include "glusterd/doctor/findings.h"

namespace ashlar::glusterd {

/// Bricks and self-heal daemons of this node run, on the right disks; what waits to be healed.
void check_bricks(Services& services, const NodeFacts& facts, Findings& findings);
/// File systems below bricks, configuration and logs have room.
void check_space(Services& services, const NodeFacts& facts, Findings& findings);
/// Peers are connected and their clocks agree.
void check_peers(Services& services, Findings& findings);
/// Names of nodes lead to the right machines, and back.
void check_names(Services& services, Findings& findings);
/// Bricks can be reached from here, and those of this node from the others.
void check_ports(Services& services, Findings& findings);
/// Certificates and keys are good for some time.
void check_certificates(Services& services, Findings& findings);

/// What check_ports asks another node: which of `targets` it cannot connect to, and where its own
/// bricks listen. Suspends.
cli_protocol::Reply answer_reach(Services& services, const cli_protocol::Request& request);

}  // namespace ashlar::glusterd
