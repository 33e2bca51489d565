// NodeReport: what one node contributes to the pool's health report. The member names are JSON
// field names in the protocol between nodes. Do not rename them.
#pragma once

#include <cstdint>
#include <map>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <vector>

#include "core/result.h"
#include "glusterd/health/load.h"
#include "glusterd/report/findings.h"
#include "glusterd/report/node_facts.h"
#include "protocol/monitoring/heal_progress.h"

namespace ashlar::glusterd {

struct BrickReport {
  /// online, offline, held (by server quorum), unresponsive (the process), hung (the disk), or
  /// unknown (the node does not report)
  std::string state = "unknown";
  std::uint64_t size_bytes = 0, free_bytes = 0;
  std::uint64_t unusable_bytes = 0;  // the part of free_bytes that the brick cannot fill
  bool is_out_of_inodes = false;
  std::uint64_t heal_pending = 0;  // entries in the heal index
  BrickLoad load;
  RestartFacts restarts;
  bool is_unverified = false;
  std::vector<std::string> clients_without_arbiter = {};
  bool keeps_name_records = false;
  std::vector<std::string> older_clients = {};  // they ignore those records
  LeadFacts lead = {};
};

struct TaskReport {
  std::string kind;  // rebalance, remove-brick; empty if there is no task
  bool is_running = false, has_failed = false;
  std::uint64_t files = 0, bytes = 0, scanned = 0, failures = 0, time_left_s = 0;
  std::uint64_t percent = 0;
  bool is_final_crawl = false;  // the jobs of the nodes have ended
  std::string awaited = {};     // a subvolume that is down
};

struct VolumeReport {
  std::map<std::string, BrickReport> bricks;  // the node's own, by "HOST:/path"
  bool is_self_heal_down = false;
  /// Whether the next two counts are known. They cover the whole volume.
  bool is_inspected = false;
  std::uint64_t heal_files = 0, split_brains = 0;
  std::vector<HealProgress> heals;  // by this node's daemon: one for each set, or none
  TaskReport task;
  std::vector<WalkFacts> walks = {};
};

struct EventReport {
  std::int64_t time = 0;
  std::string name;
  std::map<std::string, std::string> fields;
};

struct NodeReport {
  std::string version;
  std::vector<std::string> lost_peers;  // the UUIDs of the nodes that it does not reach
  std::map<std::string, VolumeReport> volumes;
  bool is_checked = false;  // whether the checks of `gluster doctor` have run
  std::vector<Finding> findings;
  std::vector<EventReport> events;  // newest first
};

/// Fills in the parts that follow from the facts alone.
NodeReport report_of(const NodeFacts& facts);

nlohmann::json node_report_json(const NodeReport& report);
/// errors  inval: a field has the wrong type
Result<NodeReport> read_node_report(const nlohmann::json& json);

}  // namespace ashlar::glusterd
