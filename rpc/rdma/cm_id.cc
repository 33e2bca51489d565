// Event channels of the RDMA connection manager.
#include "rpc/rdma/cm_id.h"

#include <fcntl.h>

namespace ashlar::rdma {

Result<CmChannel> CmChannel::open() {
  CmChannel opened(::rdma_create_event_channel());
  if (opened.channel_ == nullptr)
    return fail(
        last_errno(), "rdma",
        "this machine has no RDMA device that can be used: \"rdma link\" lists devices, \"modprobe "
        "rdma_ucm\" lets programs use them; or use transport tcp");
  ::fcntl(opened.fd(), F_SETFL, ::fcntl(opened.fd(), F_GETFL) | O_NONBLOCK);
  return opened;
}

std::optional<CmEvent> CmChannel::take() const {
  rdma_cm_event* event = nullptr;
  if (::rdma_get_cm_event(channel_, &event) != 0) return std::nullopt;
  CmEvent copy{.type = event->event, .status = event->status, .id = event->id};
  const rdma_conn_param& offer = event->param.conn;
  const bool has_offer = event->event == RDMA_CM_EVENT_CONNECT_REQUEST ||
                         event->event == RDMA_CM_EVENT_ESTABLISHED ||
                         event->event == RDMA_CM_EVENT_REJECTED;
  if (has_offer && offer.private_data != nullptr) {
    const auto* data = static_cast<const std::byte*>(offer.private_data);
    copy.data.assign(data, data + offer.private_data_len);
  }
  copy.responder_resources = offer.responder_resources;
  copy.initiator_depth = offer.initiator_depth;
  ::rdma_ack_cm_event(event);
  return copy;
}

Result<CmEvent> CmChannel::next(RealLane& lane, Nanos deadline) const {
  if (std::optional<CmEvent> event = take()) return *std::move(event);
  FdWatch watch(lane, fd(), FdWatch::Trigger::level);
  for (;;) {
    if (std::optional<CmEvent> event = take()) return *std::move(event);
    const Wake wake = watch.wait_readable(deadline);
    if (wake == Wake::canceled) return fail(Errno::canceled, "rdma");
    if (wake == Wake::timed_out) return fail(Errno::timedout, "rdma");
  }
}

}  // namespace ashlar::rdma
