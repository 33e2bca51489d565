// Health: collects the report on the whole pool, on demand. Only the history of the load is
// recorded while nobody asks.
#pragma once

#include <cstdint>
#include <map>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>
#include <vector>

#include "core/sync.h"
#include "glusterd/commands/services.h"
#include "glusterd/health/load.h"
#include "glusterd/health/load_history.h"
#include "glusterd/health/node_report.h"
#include "glusterd/monitor/cached.h"
#include "glusterd/monitor/heal_backlog.h"

namespace ashlar::glusterd {

std::span<const Operation> health_operations();
std::span<const Operation> mute_operations();
std::span<const Operation> doctor_operations();
std::span<const Operation> stop_operations();

class Health final : public Feature {
 public:
  /// fresh   repeat all checks, for a command that runs once
  /// recent  reuse results for a while, for callers that poll
  enum class Age : std::uint8_t { fresh, recent };

  /// `services` must outlive this object. The constructor does not use it.
  explicit Health(Services& services) : history(services), services_(services) {}

  OperationGroups operations() const override {
    return {health_operations(), mute_operations(), doctor_operations(), stop_operations()};
  }

  /// Returns the report of docs/reference/health-report.md within three seconds. Suspends.
  nlohmann::json pool(Age age);
  /// Returns this node's part of it. Suspends.
  NodeReport node(Age age);
  /// Returns the reply to `peer-ok-to-stop`. Suspends.
  Outcome<nlohmann::json> ok_to_stop(const Gfid& node);
  /// Waits for the checks that still run. Suspends.
  void close() {
    history.close();
    nursery_.close();
  }

  LoadHistory history;

 private:
  /// A group of doctor's checks.
  struct Checks {
    Cached<std::vector<Finding>> findings;  // without the good ones
    std::vector<std::string> faults;        // the bricks and peers that were down at the last run
  };

  Result<NodeReport> report_from(const Pool::Node& member, Age age);
  Result<NodeReport> ask(const Pool::Node& member, Age age);
  void add_loads(const NodeFacts& facts, NodeReport& report);
  void add_backlogs(const NodeFacts& facts, Age age, Nanos wait, NodeReport& report);
  void add_findings(const NodeFacts& facts, Age age, Nanos wait, NodeReport& report);

  Services& services_;
  std::map<Gfid, Cached<Result<NodeReport>>> reports_;
  std::map<std::string, Cached<std::optional<HealBacklog>>> backlogs_;  // by volume
  std::map<std::string, LoadMeter> meters_;                             // by brick
  Checks operation_checks_, setup_checks_;
  bool is_setup_faulty_ = false;
  Nursery nursery_;
};

}  // namespace ashlar::glusterd
