// NodeFacts: a snapshot of this node's state, and pure functions that turn it into metrics and a
// health report.
#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

#include "core/traffic.h"
#include "glusterd/heal/heal.h"
#include "glusterd/monitor/snapshot_metrics.h"
#include "glusterd/qos/qos.h"
#include "glusterd/quota/survey.h"
#include "glusterd/recycle/recycle.h"
#include "glusterd/s3/s3.h"
#include "glusterd/services/disk_watch.h"
#include "glusterd/services/restarts.h"

namespace ashlar::glusterd {

struct FopFacts {
  std::string name;
  std::uint64_t calls = 0;
  double seconds = 0;
};

/// Available only while `volume profile` is started.
struct ProfileFacts {
  std::uint64_t read_bytes = 0, written_bytes = 0;
  std::vector<FopFacts> fops;
};

/// Available only while bitrot is enabled.
struct ChecksumFacts {
  bool is_enabled = false, is_paused = false, is_renewing = false, is_overdue = false;
  std::uint64_t damaged_files = 0, unprotected_files = 0, found_blocks = 0, repaired_blocks = 0;
  std::uint64_t last_scrub_s = 0;
};

/// Available only while the change journal is on.
struct JournalFacts {
  bool is_failing = false;
  std::uint64_t records = 0, gaps = 0, bytes = 0, bytes_max = 0, age_s = 0;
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
  std::optional<ProfileFacts> profile;
  std::optional<ChecksumFacts> checksums;
  std::optional<JournalFacts> journal;
  RestartFacts restarts;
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

struct NodeFacts {
  std::string uuid;
  bool has_majority = true;
  std::vector<PeerFacts> peers;
  std::vector<VolumeFacts> volumes;
  std::vector<BrickFacts> bricks;
  std::vector<RecycleFacts> recycle_bins;
  std::vector<S3Facts> s3_gateways;
  std::vector<nlohmann::json> georep_workers;
  std::vector<Survey> quotas;  // of the volumes whose quota this node supervises
  std::vector<SnapshotFacts> snapshots;
  std::vector<HealFacts> heals;
  std::vector<QosFacts> qos;
};

/// Returns the Prometheus text. `bytes_max` limits its size; see MetricsText.
std::string metrics_of(const NodeFacts& facts, std::size_t bytes_max = std::size_t{8} << 20);

/// Returns one sentence for each problem. An empty list means that the node is healthy.
std::vector<std::string> problems_of(const NodeFacts& facts);

}  // namespace ashlar::glusterd
