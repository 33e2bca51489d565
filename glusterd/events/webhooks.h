// Webhooks: posts this node's events to the pool's webhooks. See docs/guide/events.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "glusterd/events/event_log.h"
#include "glusterd/events/outbox.h"
#include "glusterd/store/cluster.h"

namespace ashlar::glusterd {

/// Returns the post that delivers the event, with a token that is valid from `now_s`.
HttpPost webhook_post(const Webhook& webhook, const Gfid& node, const NodeEvent& event,
                      std::int64_t now_s);

/// Each webhook has its own queue, so one that hangs delays no other.
class Webhooks {
 public:
  /// `lane` and `cluster` must outlive this object.
  Webhooks(Lane& lane, const Cluster& cluster, HttpSettings http = {})
      : lane_(lane), cluster_(cluster), http_(std::move(http)) {}

  /// Logs the event and queues it. Does not suspend.
  void deliver(const NodeEvent& event);
  /// Discards the queues of webhooks that were deleted. Does not suspend.
  void follow_settings();
  /// Suspends.
  void close();

  /// Why the last post to the webhook failed; empty if it did not.
  std::string failure_of(const std::string& url) const;
  std::size_t queued() const;
  const Outbox::Counts& counts() const { return counts_; }

 private:
  struct Target {
    Webhook webhook;
    Outbox outbox;
  };

  Lane& lane_;
  const Cluster& cluster_;
  const HttpSettings http_;
  const Log log_{"events"};
  Outbox::Counts counts_;
  std::map<std::string, std::shared_ptr<Target>> targets_;  // by URL
  bool is_closed_ = false;
  Nursery nursery_;
};

}  // namespace ashlar::glusterd
