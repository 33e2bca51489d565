#include "rpc/send_queue.h"

#include "rpc/shm/memory.h"

namespace ashlar {
namespace {

constexpr std::size_t pieces_max = 512;

std::size_t size_of(const SendQueue::Message& message) {
  return message.head.size() + message.payload.size();
}

void append_pieces(std::vector<iovec>& pieces, const SendQueue::Message& message) {
  pieces.push_back({message.head.data(), message.head.size()});
  message.payload.append_iovecs(pieces);
}

void skip(std::vector<iovec>& pieces, std::size_t bytes) {
  std::size_t done = 0;
  while (done < pieces.size() && bytes >= pieces[done].iov_len) bytes -= pieces[done++].iov_len;
  pieces.erase(pieces.begin(), pieces.begin() + static_cast<std::ptrdiff_t>(done));
  if (bytes == 0) return;
  pieces.front().iov_base = static_cast<char*>(pieces.front().iov_base) + bytes;
  pieces.front().iov_len -= bytes;
}

}  // namespace

Result<Void> SendQueue::send(Message message, FlushPolicy policy) {
  if (is_shut_) return fail(Errno::notconn, "rpc");
  if (ShmLender* lender = transport_.lender(); lender && !message.payload.empty())
    lender->lend(message.head, message.payload);
  queued_bytes_ += size_of(message);
  queue_.push_back(std::move(message));
  if (is_full_) return Void{};
  const bool is_batch_full =
      queue_.size() >= batch_messages_max || queued_bytes_ >= batch_bytes_max;
  if (policy == FlushPolicy::now || is_batch_full) return flush();
  if (policy == FlushPolicy::turn) {
    is_due_ = true;
    work_.notify_one();
  } else if (leaves_at_ == never) {
    leaves_at_ = Lane::current().now() + defer_time_max;
    work_.notify_one();
  }
  return Void{};
}

Result<Void> SendQueue::flush() {
  while (!queue_.empty()) {
    pieces_.clear();
    for (const Message& message : queue_) {
      if (pieces_.size() >= pieces_max) break;
      append_pieces(pieces_, message);
    }
    skip(pieces_, first_sent_);
    ++system_calls_;
    TRY(const std::size_t count, transport_.try_lend(pieces_));
    if (count == 0) {
      is_full_ = true;
      work_.notify_one();
      return Void{};
    }
    sent(count);
  }
  is_due_ = false;
  leaves_at_ = never;
  return Void{};
}

void SendQueue::sent(std::size_t bytes) {
  bytes_sent_ += bytes;
  queued_bytes_ -= bytes;
  first_sent_ += bytes;
  while (!queue_.empty() && first_sent_ >= size_of(queue_.front())) {
    Message& message = queue_.front();
    first_sent_ -= size_of(message);
    transport_.keep(std::move(message.head), std::move(message.payload));
    queue_.pop_front();
  }
  if (queued_bytes_ < queued_bytes_max) room_.notify_all();
}

void SendQueue::wait_for_room() {
  Shield shield;  // the wait ends with the connection at the latest
  room_.wait_until([&] { return is_shut_ || queued_bytes_ < queued_bytes_max; });
}

Result<Void> SendQueue::run() {
  while (!is_shut_) {
    if (is_full_) {
      if (transport_.wait_sendable() == Wake::canceled) return fail(Errno::canceled, "rpc");
      is_full_ = false;
      is_due_ = true;
    }
    if (is_due_) {
      TRY_VOID(flush());
      continue;
    }
    const Wake wake = work_.wait(leaves_at_);
    if (wake == Wake::canceled) return fail(Errno::canceled, "rpc");
    if (wake == Wake::timed_out) is_due_ = true;
  }
  return fail(Errno::notconn, "rpc");
}

void SendQueue::shut() {
  is_shut_ = true;
  queue_.clear();
  queued_bytes_ = 0;
  work_.notify_all();
  room_.notify_all();
}

}  // namespace ashlar
