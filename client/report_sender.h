// ReportSender: sends the reports that translators post on a lane to glusterd. See
// core/reports/report.h.
#pragma once

#include <cstdint>
#include <deque>
#include <string>

#include "core/log.h"
#include "core/reports/report.h"
#include "rpc/client.h"
#include "rpc/codec/reports.h"

namespace ashlar {

/// Its queue is bounded, so a glusterd that is slow or down costs reports, and delays no fop.
class ReportSender {
 public:
  /// `client` must outlive this object.
  ReportSender(Lane& lane, RpcClient& client, std::string volfile_id);

  /// Discards the queue and all later reports. Suspends.
  void stop();

 private:
  void enqueue(Report report);
  void send_all();
  msg::ReportRequest take_batch();

  Lane& lane_;
  RpcClient& client_;
  const std::string volfile_id_;
  const Log log_{"glusterfs"};
  std::deque<Report> queue_;
  std::uint32_t dropped_ = 0;
  bool is_sending_ = false;
  bool is_stopped_ = false;
  Nursery nursery_;
  const ReportSink sink_;
};

}  // namespace ashlar
