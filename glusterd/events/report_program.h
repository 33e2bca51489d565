// The RPC program that receives reports from clients, bricks and daemons. Anyone who may mount can
// call it, so it accepts only known events of existing volumes, at a limited rate.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "core/report.h"
#include "glusterd/events/event_log.h"
#include "glusterd/store/cluster.h"
#include "rpc/codec/reports.h"
#include "rpc/connection.h"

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

class ReportProgram final : public Program {
 public:
  /// The arguments must outlive this object.
  ReportProgram(Lane& lane, const Cluster& cluster, EventLog& events)
      : Program(msg::report_program, "Ashlar Reports"),
        lane_(lane),
        cluster_(cluster),
        events_(events) {}

  void serve(IncomingCall& call) override;
  /// Does not suspend.
  void take(const msg::ReportRequest& request, const PeerAddress& sender);
  /// The reports that their senders or this program have discarded.
  std::uint64_t dropped() const { return dropped_; }

 private:
  bool take_event(Report report, const Volume& volume, const PeerAddress& sender);

  Lane& lane_;
  const Cluster& cluster_;
  EventLog& events_;
  // Root on this node has a limit of its own, so that clients cannot crowd out its daemons.
  RateLimit from_root_{std::chrono::milliseconds(100), 1000};
  RateLimit from_others_{std::chrono::seconds(1), 100};
  std::uint64_t dropped_ = 0;
};

}  // namespace ashlar::glusterd
