// Sends queued posts, with exponential backoff between attempts.
#include "glusterd/events/outbox.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "core/lane.h"

namespace ashlar::glusterd {

void Outbox::push(MakePost post) {
  if (is_closed_) return;
  if (queue_.size() == policy_.queued_max) remove(EntryPtr(queue_.front()), counts_.dropped);
  queue_.push_back(
      std::make_shared<Entry>(Entry{.make = std::move(post),
                                    .expires = Lane::current().now() + policy_.retry_time,
                                    .number = pushed_count_++}));
  pushed_.notify_all();
  if (!std::exchange(is_sending_, true)) nursery_.spawn([this] { send_all(); });
}

void Outbox::close() {
  is_closed_ = true;
  client_.cancel();
  nursery_.close();
}

std::string Outbox::failure_of(const std::string& url) const {
  const auto found = failures_.find(url);
  return found == failures_.end() ? "" : found->second;
}

void Outbox::send_all() {
  constexpr Nanos pause_min = std::chrono::seconds(1), pause_max = std::chrono::seconds(30);
  constexpr int failures_in_order = 3;
  const Lane& lane = Lane::current();
  for (Nanos pause = pause_min; !queue_.empty() && !is_closed_;) {
    const EntryPtr oldest = queue_.front();
    const Attempt outcome = attempt(oldest);
    if (lane.now() >= oldest->expires) remove(oldest, counts_.dropped);
    const bool may_be_passed = oldest->failures >= failures_in_order;
    if (!oldest->is_queued || (may_be_passed && try_later_posts())) {
      pause = pause_min;
      continue;
    }
    const Nanos due = lane.now() + pause;
    pause = std::min(2 * pause, pause_max);
    // A server that responds may accept a new post, which should not wait for the whole pause.
    const auto has_new_post = [&] {
      return may_be_passed && outcome == Attempt::failed && !queue_.empty() &&
             queue_.back()->failures == 0;
    };
    if (this_fiber::sleep_for(pause_min) == Wake::canceled ||
        pushed_.wait_until(has_new_post, due) == Wake::canceled)
      break;
  }
  is_sending_ = false;
}

/// Tries each post that has had no attempt yet, or else the newest. Returns whether the server has
/// accepted one. Suspends.
bool Outbox::try_later_posts() {
  if (queue_.size() < 2) return false;
  std::deque<EntryPtr> later = queue_;
  std::erase_if(later, [](const EntryPtr& entry) { return entry->failures > 0; });
  if (later.empty()) later.push_back(queue_.back());
  for (const EntryPtr& entry : later) {
    if (!entry->is_queued) continue;
    const Attempt outcome = attempt(entry);
    if (outcome == Attempt::unanswered) return false;
    if (outcome != Attempt::accepted) continue;
    give_up_before(*entry);
    return true;
  }
  return false;
}

// The last attempt saves the posts that failed only because the server was down until just now.
void Outbox::give_up_before(const Entry& accepted) {
  while (!queue_.empty() && queue_.front()->number < accepted.number && !is_closed_) {
    const EntryPtr entry = queue_.front();
    const Attempt outcome = attempt(entry);
    remove(entry, counts_.dropped);
    if (outcome == Attempt::unanswered) return;
  }
}

/// Removes the entry from the queue if the server accepts or rejects it. Suspends.
Outbox::Attempt Outbox::attempt(const EntryPtr& entry) {
  const HttpPost post = entry->make();
  const Result<Void> posted = send_ ? send_(post) : client_.post(post);
  if (posted) {
    failures_.erase(post.url);
    remove(entry, counts_.sent);
    return Attempt::accepted;
  }
  if (is_closed_) return Attempt::unanswered;
  ++entry->failures;
  const std::string& failure = posted.error().detail;
  if (std::exchange(failures_[post.url], failure) != failure)
    log_.warning("cannot post to the {} on {}: {}", policy_.kind, host_of_url(post.url), failure);
  if (posted.error() != Errno::perm)
    return posted.error() == Errno::again ? Attempt::failed : Attempt::unanswered;
  remove(entry, counts_.dropped);
  return Attempt::rejected;
}

// A full queue may have dropped the entry during its attempt.
void Outbox::remove(const EntryPtr& entry, std::uint64_t& count) {
  if (!std::exchange(entry->is_queued, false)) return;
  queue_.erase(std::ranges::find(queue_, entry));
  ++count;
}

}  // namespace ashlar::glusterd
