// Sends queued posts, with exponential backoff between attempts.
#include "glusterd/events/outbox.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace ashlar::glusterd {

void Outbox::push(MakePost post) {
  if (is_closed_) return;
  if (queue_.size() == policy_.queued_max) {
    queue_.pop_front();
    ++counts_.dropped;
  }
  queue_.push_back(std::move(post));
  if (!std::exchange(is_sending_, true)) nursery_.spawn([this] { send_all(); });
}

void Outbox::close() {
  is_closed_ = true;
  client_.cancel();
  nursery_.close();
}

void Outbox::send_all() {
  while (!queue_.empty() && !is_closed_) {
    const MakePost make = std::move(queue_.front());
    queue_.pop_front();
    ++(send(make) ? counts_.sent : counts_.dropped);
  }
  is_sending_ = false;
}

bool Outbox::send(const MakePost& make) {
  constexpr Nanos pause_first = std::chrono::seconds(1), pause_max = std::chrono::seconds(30);
  for (Nanos pause = pause_first;; pause = std::min(2 * pause, pause_max)) {
    const HttpPost post = make();
    const Result<Void> posted = client_.post(post);
    if (posted) {
      failure_.clear();
      return true;
    }
    if (is_closed_) return false;
    if (std::exchange(failure_, posted.error().detail) != posted.error().detail)
      log_.warning("cannot post to the {} on {}: {}", policy_.kind, host_of_url(post.url),
                   failure_);
    if (!policy_.retries || posted.error() != Errno::again ||
        this_fiber::sleep_for(pause) == Wake::canceled)
      return false;
  }
}

}  // namespace ashlar::glusterd
