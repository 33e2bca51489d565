// The checks of `gluster doctor`. Each suspends, takes a few seconds at most, and changes nothing.
#pragma once

#include "glusterd/commands/services.h"
#include "glusterd/report/findings.h"

namespace ashlar::glusterd {

// The pool's health report repeats these two groups of checks, so they must change nothing. It
// derives what check_bricks() and check_connections() find from the nodes' current facts instead.

/// Runs the checks of free space and of the volumes' features, whose results can change any time.
void check_operation(Services& services, const NodeFacts& facts, Findings& findings);
/// Runs the checks of clocks, names, ports, certificates and options. Their results seldom change,
/// and they may wait long for the network. `peers` are those whose clocks and ports are tested.
void check_setup(Services& services, const std::vector<Pool::Node>& peers, Findings& findings);
/// The peers for a check_setup() that only this node runs.
std::vector<Pool::Node> all_connected_peers(const Services& services);
/// The peers for a check_setup() that all nodes run: the connected one with the next UUID. Each
/// node is then tested from two sides, and in a pool of three all pairs are.
std::vector<Pool::Node> next_connected_peer(const Services& services);

/// Checks that the volumes can be served, and that local bricks are on the right disks.
void check_brick_directories(Services& services, const NodeFacts& facts, Findings& findings);
/// Checks that local bricks and self-heal daemons run on the right disks, and reports pending
/// heals.
void check_bricks(Services& services, const NodeFacts& facts, Findings& findings);
/// Checks the free space for bricks, the configuration and logs.
void check_space(Services& services, const NodeFacts& facts, Findings& findings);
/// Checks that no rack or zone holds too many bricks of a set.
void check_failure_domains(const ClusterState& state, Findings& findings);
/// Checks that local bricks and spares are on dm-crypt if their volumes require that.
void check_encryption(Services& services, const NodeFacts& facts, Findings& findings);
/// Checks that the tasks and class runs which have ended on this node have left no files behind.
void check_remaining_files(const Services& services, Findings& findings);
/// Checks that peers are connected and form a majority.
void check_connections(Services& services, Findings& findings);
/// Checks that peers run this release and that the clocks of `peers` agree with this node's.
void check_peers(Services& services, const std::vector<Pool::Node>& peers, Findings& findings);
/// Checks that node names resolve to the right hosts, forward and in reverse.
void check_names(Services& services, Findings& findings);
/// Checks that this node and `peers` can connect to each other's bricks.
void check_ports(Services& services, const std::vector<Pool::Node>& peers, Findings& findings);
/// Checks that certificates do not expire soon and that keys are private.
void check_certificates(Services& services, Findings& findings);

/// Serves a peer's check_ports(): returns the `targets` that this node cannot connect to, and the
/// addresses of its own bricks. Suspends.
cli_protocol::Reply answer_reach(Services& services, const cli_protocol::Request& request);

}  // namespace ashlar::glusterd
