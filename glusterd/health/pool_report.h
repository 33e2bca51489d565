// Combines the nodes' reports into the report on the whole pool, without any I/O.
// docs/reference/health-report.md describes its fields.
#pragma once

#include <cstdint>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <vector>

#include "core/gfid.h"
#include "core/result.h"
#include "glusterd/health/node_report.h"
#include "glusterd/state/state.h"

namespace ashlar::glusterd {

struct PoolMember {
  Gfid uuid;
  std::string name;
  Result<NodeReport> report;
};

/// `members` includes this node. `now_s` is the time of the report, in seconds since 1970.
nlohmann::json pool_report(const ClusterState& state, const std::vector<PoolMember>& members,
                           bool has_majority, std::int64_t now_s);

}  // namespace ashlar::glusterd
