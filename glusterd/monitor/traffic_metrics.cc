// Turns the bricks' Traffic into histograms and counters.
#include <fmt/format.h>

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>
#include <utility>

#include "core/reports/traffic.h"
#include "glusterd/monitor/node_metrics.h"

namespace ashlar::glusterd {
namespace {

using TrafficLabel = std::pair<std::string_view, std::string>;

void add_brick_sample(MetricsText& out, const BrickFacts& brick,
                      std::initializer_list<TrafficLabel> more, double value,
                      std::string_view suffix = {}) {
  std::vector<TrafficLabel> labels = {{"volume", brick.volume}, {"brick", brick.name}};
  labels.insert(labels.end(), more);
  out.sample(value, labels, suffix);
}

void add_latencies(MetricsText& out, const BrickFacts& brick, const Traffic& traffic,
                   UnusedSeries unused) {
  for (std::size_t kind = 0; kind < request_kind_names.size(); ++kind) {
    const RequestCounts& counts = traffic.requests[kind];
    if (counts.count == 0 && unused == UnusedSeries::omitted) continue;
    const TrafficLabel label{"kind", std::string(request_kind_names[kind])};
    double below = 0;
    for (std::size_t i = 0; i < counts.buckets.size(); ++i) {
      below += static_cast<double>(counts.buckets[i]);
      const std::string bound =
          i < latency_bounds_us.size()
              ? fmt::format("{}", static_cast<double>(latency_bounds_us[i]) / 1e6)
              : "+Inf";
      add_brick_sample(out, brick, {label, {"le", bound}}, below, "_bucket");
    }
    add_brick_sample(out, brick, {label}, static_cast<double>(counts.total_ns) / 1e9, "_sum");
    add_brick_sample(out, brick, {label}, below, "_count");
  }
}

}  // namespace

void add_traffic_metrics(MetricsText& out, const std::vector<BrickFacts>& bricks,
                         UnusedSeries unused) {
  const BrickFacts* current = nullptr;
  const auto family = [&](const char* name, const char* type, const char* help, auto add_samples) {
    out.family(name, type, help);
    for (const BrickFacts& brick : bricks) {
      current = &brick;
      if (brick.traffic) add_samples(*brick.traffic);
    }
  };
  const auto add = [&](std::initializer_list<TrafficLabel> labels, std::uint64_t value) {
    add_brick_sample(out, *current, labels, static_cast<double>(value));
  };
  const auto add_counter = [&](std::initializer_list<TrafficLabel> labels, std::uint64_t value) {
    if (value > 0 || unused == UnusedSeries::shown) add(labels, value);
  };
  out.family("ashlar_brick_responds", "gauge", "Whether a running brick replies in two seconds.");
  for (const BrickFacts& brick : bricks)
    if (brick.is_up) add_brick_sample(out, brick, {}, brick.is_responsive ? 1 : 0);
  family("ashlar_brick_request_duration_seconds", "histogram", "Time to serve a request.",
         [&](const Traffic& traffic) { add_latencies(out, *current, traffic, unused); });
  family("ashlar_brick_io_bytes_total", "counter", "Bytes of file data.",
         [&](const Traffic& traffic) {
           add_counter({{"kind", "read"}}, traffic.of(RequestKind::read).bytes);
           add_counter({{"kind", "write"}}, traffic.of(RequestKind::write).bytes);
         });
  family("ashlar_brick_errors_total", "counter", "Requests that failed with this error.",
         [&](const Traffic& traffic) {
           for (const auto& [error, count] : traffic.errors) add_counter({{"error", error}}, count);
         });
  family("ashlar_brick_clients", "gauge", "Connected client processes.",
         [&](const Traffic& traffic) { add({}, traffic.clients); });
  family("ashlar_client_requests_total", "counter", "Requests of an active client.",
         [&](const Traffic& traffic) {
           for (const auto& [name, counts] : traffic.active)
             add({{"client", name}}, counts.requests);
         });
  family("ashlar_client_io_bytes_total", "counter", "Bytes of file data of an active client.",
         [&](const Traffic& traffic) {
           for (const auto& [name, counts] : traffic.active) {
             add({{"client", name}, {"kind", "read"}}, counts.read_bytes);
             add({{"client", name}, {"kind", "write"}}, counts.written_bytes);
           }
         });
}

}  // namespace ashlar::glusterd
