// Reports from a client, brick or daemon to glusterd: events, and the spans of traces.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "core/lane.h"

namespace ashlar {

struct Report {
  std::string name;
  std::map<std::string, std::string> fields;
};

/// Queues an event for glusterd, which passes it to the webhooks. Delivery is not guaranteed, and
/// the event is discarded on a lane without a sink. Does not suspend.
/// name    such as "BRICK_SLOW"; glusterd accepts only the names that it knows
/// fields  glusterd adds "volume"
void post_event(const Lane& lane, std::string name, std::map<std::string, std::string> fields);

/// Receives the reports that are posted on a lane, as long as it exists. It receives none if the
/// lane already has a sink.
class ReportSink {
 public:
  /// `receive` is called on the lane and must not suspend.
  ReportSink(const Lane& lane, std::function<void(Report)> receive);
  ~ReportSink();
  ReportSink(const ReportSink&) = delete;
  ReportSink& operator=(const ReportSink&) = delete;

 private:
  const Lane& lane_;
  const std::function<void(Report)> receive_;
};

}  // namespace ashlar
