// The JSON form in which a brick sends its Traffic to glusterd. Include it from sources only.
#pragma once

#include <nlohmann/json.hpp>

#include "core/reports/traffic.h"

namespace ashlar {

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(RequestCounts, count, total_ns, bytes, buckets)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(ClientCounts, requests, read_bytes, written_bytes)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Traffic, time_ns, requests, errors, clients, active)

}  // namespace ashlar
