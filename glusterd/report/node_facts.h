// NodeFacts: a snapshot of the state of this node's volumes, bricks and peers.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/reports/traffic.h"
#include "glusterd/services/disk_watch.h"
#include "glusterd/services/restarts.h"
#include "protocol/monitoring/heal_progress.h"

namespace ashlar::glusterd {

/// The state of a brick of a replica 2 set; see protocol/cluster/lead.h. The member names are JSON
/// field names in the protocol between nodes.
struct LeadFacts {
  bool is_paired = false, is_waiting = false, is_forced = false;
  bool misses_partner = false;  // it has not heard from the other brick for a while
  bool lacks_witness = false;   // it could not get the vote to go on without that brick
};

/// A client that a brick refuses; see protocol/brick/refused_clients.h.
struct RefusalFacts {
  std::string client, reason;
  bool is_misdirected = false;  // it means another brick; otherwise its release is too old
};

/// A brick of this node whose volume is started.
struct BrickFacts {
  std::string volume;
  std::string name;  // "HOST:/path"
  std::string path;
  bool is_up = false;
  bool is_held = false;       // stopped because server quorum is not met
  bool is_responsive = true;  // false if the process runs but does not reply within two seconds
  bool is_out_of_space = false, is_out_of_inodes = false;
  std::optional<DiskFacts> disk;
  std::optional<Traffic> traffic;
  RestartFacts restarts;
  std::vector<std::string> clients_without_arbiter = {};  // they do not reach the thin arbiter
  bool keeps_name_records = false;
  std::vector<std::string> older_clients = {};  // they ignore those records
  LeadFacts lead = {};
  std::vector<RefusalFacts> refused_clients = {};
  bool is_too_old = false;  // its process runs a release that clients refuse
};

struct VolumeFacts {
  std::string name;
  std::string type;
  bool is_started = false;
  std::size_t bricks = 0;
  /// Empty if this node should run no self-heal daemon for the volume.
  std::optional<bool> is_self_heal_up;
  struct Rebalance {
    bool is_running = false;
    std::uint64_t files = 0, bytes = 0, failures = 0;
  };
  std::optional<Rebalance> rebalance;
};

struct PeerFacts {
  std::string name;
  bool is_connected = false;
};

/// What this node's self-heal daemon reports on a volume.
struct HealFacts {
  std::string volume;
  std::vector<std::optional<HealProgress>> sets;
};

/// A long task that walks over a brick or a volume.
struct WalkFacts {
  std::string volume;
  std::string kind;  // verification, scrub, checksumming, quota-count, check
  std::uint64_t permille = 0;
  std::uint64_t seconds_left = 0;  // 0 if there is no estimate
};

struct NodeFacts {
  std::string uuid;
  bool has_majority = true;
  /// All nodes run the checks, so one of them is enough for a check that covers a whole volume.
  bool is_for_pool_report = false;
  std::vector<PeerFacts> peers;
  std::vector<VolumeFacts> volumes;
  std::vector<BrickFacts> bricks;
  std::vector<HealFacts> heals;
  std::vector<WalkFacts> walks = {};
};

}  // namespace ashlar::glusterd
