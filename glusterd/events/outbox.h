// Outbox: a bounded queue of HTTP posts, which a fiber sends in order.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <string>

#include "core/log.h"
#include "core/sync.h"
#include "glusterd/events/http_client.h"

namespace ashlar::glusterd {

class Outbox {
 public:
  /// Builds the post just before each attempt, so that its credentials are current.
  using MakePost = std::function<HttpPost()>;
  struct Counts {
    std::uint64_t sent = 0, dropped = 0;
  };
  /// kind     "webhook" or "trace collector", for the log
  /// retries  whether a post is repeated until the server accepts or rejects it
  struct Policy {
    const char* kind;
    std::size_t queued_max;
    bool retries;
  };

  /// `counts` must outlive this object.
  Outbox(Policy policy, Counts& counts) : policy_(policy), counts_(counts) {}

  /// Drops the oldest post if the queue is full. Does not suspend.
  void push(MakePost post);
  /// Drops the queue and all later posts. Suspends for up to a second.
  void close();

  std::size_t size() const { return queue_.size() + (is_sending_ ? 1 : 0); }
  /// Why the last attempt failed; empty if it succeeded.
  const std::string& failure() const { return failure_; }

 private:
  void send_all();
  bool send(const MakePost& make);

  const Policy policy_;
  Counts& counts_;
  const Log log_{"management"};
  HttpClient client_;
  std::deque<MakePost> queue_;
  std::string failure_;
  bool is_sending_ = false;
  bool is_closed_ = false;
  Nursery nursery_;
};

}  // namespace ashlar::glusterd
