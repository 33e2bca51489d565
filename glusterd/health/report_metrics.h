// The Prometheus metrics that describe the whole pool.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

namespace ashlar::glusterd {

/// `report` is the result of Health::pool().
std::string metrics_of_report(const nlohmann::json& report);

}  // namespace ashlar::glusterd
