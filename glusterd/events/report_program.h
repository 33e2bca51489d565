// The RPC program that receives reports from clients, bricks and daemons. Anyone who may mount can
// call it, so it accepts only known events of existing volumes and the spans of volumes that are
// traced, both at a limited rate.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "core/reports/report.h"
#include "glusterd/events/event_log.h"
#include "glusterd/events/outbox.h"
#include "glusterd/events/trace_formats.h"
#include "glusterd/store/cluster.h"
#include "rpc/codec/reports.h"
#include "rpc/connection.h"
#include "volfiles/volfile_names.h"

namespace ashlar::glusterd {

/// Admits `burst` items at once, and one more for each `interval`.
class RateLimit {
 public:
  RateLimit(Nanos interval, int burst) : interval_(interval), credit_max_(interval * burst) {}

  bool admit(Nanos now) {
    const Nanos due = std::max(due_, now) + interval_;
    if (due > now + credit_max_) return false;
    due_ = due;
    return true;
  }

 private:
  const Nanos interval_, credit_max_;
  Nanos due_{};
};

/// The URL of the volume's trace collector, or an empty string if the volume is not traced.
std::string trace_url_of(const Volume& volume);

class ReportProgram final : public Program {
 public:
  /// The references must outlive this object.
  ReportProgram(Lane& lane, const Cluster& cluster, EventLog& events, HttpSettings trace_http = {})
      : Program(msg::report_program, "Ashlar Reports"),
        lane_(lane),
        cluster_(cluster),
        events_(events),
        traces_({.kind = "trace collector", .queued_max = 64, .retry_time = {}},
                std::move(trace_http), trace_posts_) {}

  void serve(IncomingCall& call) override;
  /// Does not suspend.
  void take(const msg::ReportRequest& request, const PeerAddress& sender);
  /// The reports that their senders or this program have discarded.
  std::uint64_t dropped() const { return dropped_; }
  const Outbox::Counts& trace_posts() const { return trace_posts_; }
  /// Why the last post to the collector failed; empty if it did not.
  std::string trace_failure_of(const std::string& url) const { return traces_.failure_of(url); }
  /// Suspends.
  void close() { traces_.close(); }

 private:
  bool take_event(Report report, const Volume& volume, const VolfileId& id,
                  const PeerAddress& sender);
  void export_spans(const Volume& volume, const std::string& service,
                    const std::vector<FinishedSpan>& spans);

  Lane& lane_;
  const Cluster& cluster_;
  EventLog& events_;
  // Root on this node has a limit of its own, so that clients cannot crowd out its daemons.
  RateLimit from_root_{std::chrono::milliseconds(100), 1000};
  // Clients can make a brick send CLIENT_* events at will, so these have another.
  RateLimit about_clients_{std::chrono::milliseconds(10), 1000};
  RateLimit from_others_{std::chrono::seconds(1), 100};
  RateLimit span_batches_{std::chrono::milliseconds(5), 1000};
  std::uint64_t dropped_ = 0;
  Outbox::Counts trace_posts_;
  Outbox traces_;
};

}  // namespace ashlar::glusterd
