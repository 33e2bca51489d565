// Outbox: a bounded queue of HTTP posts, which a fiber sends in order.
//
// A server that fails on one post cannot be told from a server that fails on all, except by sending
// it another. So after a few attempts at the oldest post, the outbox also tries later ones. If the
// server accepts one, the posts before it get one last attempt. Otherwise all keep their order.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "core/log.h"
#include "core/sync.h"
#include "glusterd/events/http_client.h"

namespace ashlar::glusterd {

class Outbox {
 public:
  /// Builds the post just before each attempt, so that its credentials are current.
  using MakePost = std::function<HttpPost()>;
  /// As HttpClient::post.
  using Send = std::function<Result<Void>(const HttpPost&)>;
  struct Counts {
    std::uint64_t sent = 0, dropped = 0;
  };
  /// kind        "webhook" or "trace collector", for the log
  /// retry_time  a post that fails is repeated until it has been queued for this long
  struct Policy {
    const char* kind;
    std::size_t queued_max;
    Nanos retry_time;
  };

  /// `counts` must outlive this object. A test can pass `send` to replace the HTTP client.
  Outbox(Policy policy, HttpSettings settings, Counts& counts, Send send = {})
      : policy_(policy), counts_(counts), client_(std::move(settings)), send_(std::move(send)) {}

  /// Drops the oldest post if the queue is full. Does not suspend.
  void push(MakePost post);
  /// Drops the queue and all later posts. Suspends for up to a second.
  void close();

  std::size_t size() const { return queue_.size(); }
  /// Why the last attempt to post to the URL failed; empty if it succeeded.
  std::string failure_of(const std::string& url) const;

 private:
  struct Entry {
    MakePost make;
    Nanos expires;
    std::uint64_t number;  // in the order of arrival
    int failures = 0;
    bool is_queued = true;
  };
  using EntryPtr = std::shared_ptr<Entry>;
  enum class Attempt : std::uint8_t { accepted, rejected, failed, unanswered };

  void send_all();
  bool try_later_posts();
  void give_up_before(const Entry& accepted);
  Attempt attempt(const EntryPtr& entry);
  void remove(const EntryPtr& entry, std::uint64_t& count);

  const Policy policy_;
  Counts& counts_;
  const Log log_{"management"};
  HttpClient client_;
  const Send send_;
  std::deque<EntryPtr> queue_;
  std::map<std::string, std::string> failures_;  // by URL
  std::uint64_t pushed_count_ = 0;
  bool is_sending_ = false;
  bool is_closed_ = false;
  Condition pushed_;
  Nursery nursery_;
};

}  // namespace ashlar::glusterd
