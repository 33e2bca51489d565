// The checks of `gluster doctor`. Each suspends, takes a few seconds at most, and changes nothing.
#pragma once

#include "glusterd/commands/operation.h"
#include "glusterd/doctor/findings.h"

namespace ashlar::glusterd {

/// Checks that local bricks and self-heal daemons run on the right disks, and reports pending
/// heals.
void check_bricks(Services& services, const NodeFacts& facts, Findings& findings);
/// Checks the free space for bricks, the configuration and logs.
void check_space(Services& services, const NodeFacts& facts, Findings& findings);
/// Checks that local bricks have no corrupted files, and that their scrubbers keep up.
void check_checksums(const NodeFacts& facts, Findings& findings);
/// Checks that local bricks can write their change journals, and that these are large enough.
void check_journals(const NodeFacts& facts, Findings& findings);
/// Checks that the usage of volumes with quota is known and below the soft limits.
void check_quota(Services& services, Findings& findings);
/// Checks that snapshot schedules keep up, and that local bricks serve and remove snapshots.
void check_snapshots(Services& services, Findings& findings);
/// Checks that the recycle bins expire, and only by age.
void check_recycle(const NodeFacts& facts, Findings& findings);
/// Checks that geo-replication sessions run and keep up, and that local receivers run.
void check_georep(Services& services, Findings& findings);
/// Checks that peers are connected and that their clocks agree.
void check_peers(Services& services, Findings& findings);
/// Checks that node names resolve to the right hosts, forward and in reverse.
void check_names(Services& services, Findings& findings);
/// Checks that this node can connect to all bricks, and that peers can connect to this node's.
void check_ports(Services& services, Findings& findings);
/// Checks that certificates do not expire soon and that keys are private.
void check_certificates(Services& services, Findings& findings);

/// Serves a peer's check_ports(): returns the `targets` that this node cannot connect to, and the
/// addresses of its own bricks. Suspends.
cli_protocol::Reply answer_reach(Services& services, const cli_protocol::Request& request);

}  // namespace ashlar::glusterd
