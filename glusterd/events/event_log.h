// EventLog: the recent events of this node, such as a brick that went offline. A component of
// glusterd that has no reference to it posts with post_event() (core/reports/report.h).
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "core/lane.h"
#include "core/reports/report.h"

namespace ashlar::glusterd {

struct NodeEvent {
  std::int64_t time_s = 0;  ///< Seconds since 1970.
  std::string name;         ///< "BRICK_DISCONNECTED"
  /// For example "volume", "peer" and "brick". Values can come from users and from clients.
  std::map<std::string, std::string> fields;
  /// Of VOLUME_SET. The field "options" joins them with commas, which values can contain too.
  std::vector<std::pair<std::string, std::string>> options = {};
};

/// No method suspends.
class EventLog {
 public:
  static constexpr std::size_t recent_max = 200;

  explicit EventLog(Lane& lane)
      : lane_(lane), sink_(lane, [this](Report report) {
          post(std::move(report.name), std::move(report.fields));
        }) {}

  /// Records an event and passes it to the listener.
  void post(std::string name, std::map<std::string, std::string> fields) {
    post(NodeEvent{.name = std::move(name), .fields = std::move(fields)});
  }
  /// The same for a whole event, whose time this function sets.
  void post(NodeEvent event) {
    event.time_s = lane_.wall_time().sec;
    if (listener_) listener_(event);
    // Each mount causes one of these for each brick, so they would displace all others.
    if (event.name == "CLIENT_CONNECT" || event.name == "CLIENT_DISCONNECT") return;
    if (recent_.size() == recent_max) recent_.pop_front();
    recent_.push_back(std::move(event));
  }
  /// The last events since glusterd started, oldest first.
  const std::deque<NodeEvent>& recent() const { return recent_; }
  /// The listener must not suspend.
  void on_post(std::function<void(const NodeEvent&)> listener) { listener_ = std::move(listener); }

 private:
  Lane& lane_;
  std::deque<NodeEvent> recent_;
  std::function<void(const NodeEvent&)> listener_;
  const ReportSink sink_;
};

}  // namespace ashlar::glusterd
