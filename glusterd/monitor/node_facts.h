// What a node knows of itself, and the two texts that are made of it. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "glusterd/monitor/disk_watch.h"

namespace ashlar::glusterd {

struct FopFacts {
  std::string name;
  std::uint64_t calls = 0;
  double seconds = 0;
};

/// While `volume profile` runs.
struct ProfileFacts {
  std::uint64_t read_bytes = 0, written_bytes = 0;
  std::vector<FopFacts> fops;
};

/// A brick of this node whose volume is started.
struct BrickFacts {
  std::string volume;
  std::string name;  // "HOST:/path"
  std::string path;
  bool is_up = false;
  bool is_held = false;  // for want of server quorum
  std::optional<DiskFacts> disk;
  std::optional<ProfileFacts> profile;
};

struct VolumeFacts {
  std::string name;
  std::string type;
  bool is_started = false;
  std::size_t bricks = 0;
  /// Nothing where this node runs none.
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
};

/// For Prometheus. `bytes_max`: of the text, see MetricsText.
std::string metrics_of(const NodeFacts& facts, std::size_t bytes_max = std::size_t{8} << 20);

/// One sentence for each thing that is wrong; none: all is well.
std::vector<std::string> problems_of(const NodeFacts& facts);

}  // namespace ashlar::glusterd
