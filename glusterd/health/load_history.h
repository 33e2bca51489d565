// LoadHistory: the load at this node's bricks during the last hour, for the console's charts.
//
// Each node records only its own bricks, so recording sends nothing between nodes. It records while
// the console is enabled, and otherwise for an hour after each request for the history.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <nlohmann/json_fwd.hpp>
#include <string>

#include "core/sync.h"
#include "glusterd/health/load.h"

namespace ashlar::glusterd {

struct Services;

class LoadHistory {
 public:
  static constexpr std::int64_t step_s = 10, length_s = 3600;

  /// `services` must outlive this object. The constructor does not use it.
  explicit LoadHistory(Services& services) : services_(services) {}

  void start();
  /// Suspends.
  void close() { nursery_.close(); }

  /// Returns the `points` of one volume, or of all if `volume` is empty.
  nlohmann::json of_this_node(const std::string& volume);
  /// The same, summed over all nodes or for the one with the UUID `node`, as
  /// docs/reference/console-api.md describes it. Suspends.
  nlohmann::json of_pool(const std::string& volume, const std::string& node);

 private:
  struct Point {
    std::int64_t time_s = 0;  // a multiple of step_s, so that the points of all nodes line up
    LoadByKind load;
  };

  void record(std::int64_t time_s);

  Services& services_;
  std::map<std::string, std::deque<Point>> points_;  // by volume
  std::map<std::string, LoadMeter> meters_;          // by brick
  Nanos wanted_until_{};
  Nursery nursery_;
};

}  // namespace ashlar::glusterd
