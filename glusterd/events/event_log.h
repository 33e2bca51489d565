// EventLog: the recent events of this node, such as a brick that went offline.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <utility>

#include "core/lane.h"

namespace ashlar::glusterd {

struct NodeEvent {
  std::int64_t time_s = 0;  ///< Seconds since 1970.
  std::string name;         ///< "BRICK_DISCONNECTED"
  /// For example "volume", "peer" and "brick". Values can come from users and from clients.
  std::map<std::string, std::string> fields;
};

/// No method suspends.
class EventLog {
 public:
  static constexpr std::size_t recent_max = 200;

  explicit EventLog(Lane& lane) : lane_(lane) {}

  /// Records an event and passes it to the listener.
  void post(std::string name, std::map<std::string, std::string> fields) {
    if (recent_.size() == recent_max) recent_.pop_front();
    recent_.push_back(
        {.time_s = lane_.wall_time().sec, .name = std::move(name), .fields = std::move(fields)});
    if (listener_) listener_(recent_.back());
  }
  /// The last events since glusterd started, oldest first.
  const std::deque<NodeEvent>& recent() const { return recent_; }
  /// The listener must not suspend.
  void on_post(std::function<void(const NodeEvent&)> listener) { listener_ = std::move(listener); }

 private:
  Lane& lane_;
  std::deque<NodeEvent> recent_;
  std::function<void(const NodeEvent&)> listener_;
};

}  // namespace ashlar::glusterd
