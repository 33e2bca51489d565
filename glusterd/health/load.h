// Load: the rates of requests and bytes at a brick, derived from two readings of its counters.
#pragma once

#include <map>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>

#include "core/reports/traffic.h"

namespace ashlar::glusterd {

/// Amounts per second, so that loads can be added. The mean latency is `seconds` / `requests`.
struct Load {
  double requests = 0, bytes = 0, seconds = 0;

  Load& operator+=(const Load& other) {
    requests += other.requests;
    bytes += other.bytes;
    seconds += other.seconds;
    return *this;
  }
};

/// By "read", "write" and "other".
using LoadByKind = std::map<std::string, Load>;
nlohmann::json load_json(const LoadByKind& kinds);

/// The member names are JSON field names in the protocol between nodes. Do not rename them.
struct BrickLoad {
  std::map<std::string, Load> kinds;    // "read", "write" and "other"; empty if unknown
  std::map<std::string, Load> clients;  // the busiest ones, without `seconds`
};

class LoadMeter {
 public:
  explicit LoadMeter(double gap_max_s) : gap_max_s_(gap_max_s) {}
  LoadMeter() = default;

  /// Returns the load since an earlier reading. It is unknown after the first reading and after a
  /// gap of over `gap_max_s`.
  const BrickLoad& update(const Traffic& traffic);

 private:
  double gap_max_s_ = 10;
  std::optional<Traffic> earlier_;
  BrickLoad load_;
};

/// Ranks clients: a request weighs as much as 64 KiB.
inline double weight_of(const Load& load) { return load.requests + load.bytes / 65536; }

}  // namespace ashlar::glusterd
