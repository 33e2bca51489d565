// Feature: what a feature adds to glusterd. features.cc has the list of features.
#pragma once

#include <nlohmann/json.hpp>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "glusterd/commands/fields.h"
#include "glusterd/report/findings.h"
#include "glusterd/report/metrics_text.h"
#include "glusterd/report/node_facts.h"
#include "glusterd/services/component.h"
#include "glusterd/state/state.h"

namespace ashlar::glusterd {

struct Services;

/// Returns the "data" of the reply. An "op_errno" field in it moves to the envelope. May suspend.
using Handler = Outcome<nlohmann::json> (*)(Services& services, const Fields& fields);

/// read     changes nothing, and shows remote callers the volumes that admit them
/// inspect  changes nothing, but only root on this node may run it
/// change   only root on this node may run it, one such operation at a time
enum class Access : std::uint8_t { read, inspect, change };

struct Operation {
  std::string_view name;
  Handler handler;
  Access access;
  bool is_recorded;  // in cmd_history.log
};

/// The operations of several source files. See docs/internals/cli-protocol.md.
using OperationGroups = std::vector<std::span<const Operation>>;

struct NodeName {
  std::string uuid, name;
};

/// A feature overrides what it has. A constructor may take the Services.
class Feature {
 public:
  virtual ~Feature() = default;

  /// Its background work, in the order in which it closes.
  virtual std::vector<Component*> components() { return {}; }
  virtual OperationGroups operations() const { return {}; }
  /// Asks this node's processes for what check() and add_metrics() report. Only the volumes, bricks
  /// and peers of the facts are listed yet. Suspends for two seconds at most.
  virtual void collect(Services&, NodeFacts&) {}
  /// Adds findings to `gluster doctor` and `gluster health`. It changes nothing, and suspends for a
  /// few seconds at most.
  virtual void check(Services&, const NodeFacts&, Findings&) {}
  /// Does not suspend.
  virtual void add_metrics(Services&, const NodeFacts&, MetricsText&) const {}
  /// The name of its section of the console's pages, or nullptr if it has none.
  virtual const char* section_name() const { return nullptr; }
  /// Each returns that section, or null if the page has none. May suspend.
  virtual Outcome<nlohmann::json> volume_section(Services&, const VolumeRecord&) { return nullptr; }
  virtual Outcome<nlohmann::json> node_section(Services&, const NodeName&) { return nullptr; }
};

}  // namespace ashlar::glusterd
