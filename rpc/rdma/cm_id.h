// Owning wrappers for the ids and event channels of librdmacm.
#pragma once

#include <rdma/rdma_cma.h>

#include <optional>
#include <utility>
#include <vector>

#include "core/result.h"
#include "core/runtime/real_lane.h"

namespace ashlar::rdma {

/// A copy of an event of librdmacm. The original is acknowledged at once, because an id can be
/// destroyed only after its events have been.
struct CmEvent {
  rdma_cm_event_type type{};
  int status = 0;
  rdma_cm_id* id = nullptr;
  std::vector<std::byte> data;  ///< The peer's private data.
  std::uint8_t responder_resources = 0;
  std::uint8_t initiator_depth = 0;
};

/// Where events of connections come from; one for each connection and each listener.
class CmChannel {
 public:
  /// errors  nodev: no RDMA device, and how to get one
  static Result<CmChannel> open();
  CmChannel(CmChannel&& other) noexcept : channel_(std::exchange(other.channel_, nullptr)) {}
  CmChannel& operator=(CmChannel&& other) noexcept {
    std::swap(channel_, other.channel_);
    return *this;
  }
  ~CmChannel() {
    if (channel_ != nullptr) ::rdma_destroy_event_channel(channel_);
  }

  int fd() const { return channel_->fd; }
  rdma_event_channel* get() const { return channel_; }
  /// The next event, if there is one. Does not suspend.
  std::optional<CmEvent> take() const;
  /// Waits for the next event. Suspends. errors  timedout · canceled
  Result<CmEvent> next(RealLane& lane, Nanos deadline) const;

 private:
  explicit CmChannel(rdma_event_channel* channel) : channel_(channel) {}
  rdma_event_channel* channel_;
};

/// Owns an id; its channel outlives it.
class CmId {
 public:
  explicit CmId(rdma_cm_id* id = nullptr) : id_(id) {}
  CmId(CmId&& other) noexcept : id_(std::exchange(other.id_, nullptr)) {}
  CmId& operator=(CmId&& other) noexcept {
    std::swap(id_, other.id_);
    return *this;
  }
  ~CmId() {
    if (id_ != nullptr) ::rdma_destroy_id(id_);
  }
  rdma_cm_id* get() const { return id_; }
  rdma_cm_id* operator->() const { return id_; }

 private:
  rdma_cm_id* id_;
};

/// An id with a channel of its own.
struct CmLink {
  CmChannel channel;
  CmId id;
};

}  // namespace ashlar::rdma
