// Queues reports, and sends them in batches on a fiber that exists only while there are some.
#include "client/report_sender.h"

#include <chrono>
#include <cstddef>
#include <utility>

namespace ashlar {

ReportSender::ReportSender(Lane& lane, RpcClient& client, std::string volfile_id)
    : lane_(lane),
      client_(client),
      volfile_id_(std::move(volfile_id)),
      sink_(lane, [this](Report report) { enqueue(std::move(report)); }) {}

void ReportSender::stop() {
  is_stopped_ = true;
  nursery_.close();
}

void ReportSender::enqueue(Report report) {
  constexpr std::size_t queued_max = 4096;
  if (is_stopped_) return;
  if (queue_.size() == queued_max) {
    ++dropped_;
    return;
  }
  queue_.push_back(std::move(report));
  if (!std::exchange(is_sending_, true)) nursery_.spawn([this] { send_all(); });
}

msg::ReportRequest ReportSender::take_batch() {
  msg::ReportRequest request{.volfile_id = volfile_id_, .dropped = std::exchange(dropped_, 0)};
  for (; !queue_.empty() && request.reports.size() < msg::reports_per_call_max;
       queue_.pop_front()) {
    msg::ReportBody& body = request.reports.emplace_back();
    body.name = std::move(queue_.front().name);
    for (const auto& [key, value] : queue_.front().fields)
      body.fields.push_back({.key = key, .value = value.substr(0, msg::report_text_bytes_max)});
  }
  return request;
}

// The glusterd of GlusterFS refuses the call, and the reports are lost.
void ReportSender::send_all() {
  constexpr Nanos batching_delay = std::chrono::milliseconds(100);
  constexpr Nanos reply_wait = std::chrono::seconds(10);
  while (!queue_.empty()) {
    if (queue_.size() < msg::reports_per_call_max &&
        this_fiber::sleep_for(batching_delay) == Wake::canceled)
      break;
    const Result<ConnectionPtr> connection = client_.wait_usable(never);
    if (!connection) break;
    const msg::ReportRequest request = take_batch();
    const Result<msg::CommonReply> reply =
        (*connection)
            ->ask<msg::CommonReply>(msg::report_program, msg::post_reports, request,
                                    lane_.now() + reply_wait);
    if (reply) continue;
    dropped_ += request.dropped + static_cast<std::uint32_t>(request.reports.size());
    log_.debug("cannot send reports to glusterd: {}", describe(reply.error()));
    if (this_fiber::sleep_for(reply_wait) == Wake::canceled) break;
  }
  is_sending_ = false;
}

}  // namespace ashlar
