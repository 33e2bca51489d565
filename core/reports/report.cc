// The process's table of report sinks. A libgfapi program has one lane for each of its volumes.
#include "core/reports/report.h"

#include <mutex>
#include <utility>

namespace ashlar {
namespace {

struct SinkTable {
  std::mutex mutex;
  std::map<const Lane*, const std::function<void(Report)>*> by_lane;
};

// It is never destroyed, because lanes can still run while the process exits.
SinkTable& sink_table() {
  static auto* const table = new SinkTable;
  return *table;
}

const std::function<void(Report)>* sink_of(const Lane& lane) {
  const std::lock_guard lock(sink_table().mutex);
  const auto found = sink_table().by_lane.find(&lane);
  return found == sink_table().by_lane.end() ? nullptr : found->second;
}

}  // namespace

void post_event(const Lane& lane, std::string name, std::map<std::string, std::string> fields) {
  if (const auto* receive = sink_of(lane))
    (*receive)({.name = std::move(name), .fields = std::move(fields)});
}

ReportSink::ReportSink(const Lane& lane, std::function<void(Report)> receive)
    : lane_(lane), receive_(std::move(receive)) {
  const std::lock_guard lock(sink_table().mutex);
  sink_table().by_lane.emplace(&lane, &receive_);
}

ReportSink::~ReportSink() {
  const std::lock_guard lock(sink_table().mutex);
  const auto found = sink_table().by_lane.find(&lane_);
  if (found != sink_table().by_lane.end() && found->second == &receive_)
    sink_table().by_lane.erase(found);
}

}  // namespace ashlar
