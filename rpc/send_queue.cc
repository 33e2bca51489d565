// The outgoing queue of a connection, which batches messages into few system calls.
#include "rpc/send_queue.h"

#include "core/runtime/network_transfers.h"
#include "rpc/codec/payload_checksum.h"
#include "rpc/shm/memory.h"
#include "rpc/transport/transfer_io.h"

namespace ashlar {
namespace {

constexpr std::size_t pieces_max = 512;
/// A transfer takes no further message once it has this much, because TLS cannot receive meanwhile.
constexpr std::size_t transfer_bytes_max = 2 << 20;

std::size_t size_of(const SendQueue::Message& message) {
  return message.head.size() + message.payload.size();
}

void append_pieces(std::vector<iovec>& pieces, const SendQueue::Message& message) {
  pieces.push_back({message.head.data(), message.head.size()});
  message.payload.append_iovecs(pieces);
}

void complete_checksum(SendQueue::Message& message) {
  if (const auto checksum = std::exchange(message.checksum, nullptr))
    checksum->add_to(message.head);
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
  message.needs_transfer = message.payload.size() >= transfer_bytes_min &&
                           transport_.transfer_io() && !transport_.lender();
  if (message.needs_transfer)
    ++transfer_messages_;
  else
    complete_checksum(message);
  if (ShmLender* lender = transport_.lender(); lender && !message.payload.empty())
    lender->lend(message.head, message.payload);
  queued_bytes_ += size_of(message);
  queue_.push_back(std::move(message));
  if (is_full_) return Void{};
  const bool is_batch_full =
      queue_.size() >= batch_messages_max || queued_bytes_ >= batch_bytes_max;
  if (transfer_messages_ == 0 && (policy == FlushPolicy::now || is_batch_full)) return flush();
  if (transfer_messages_ > 0 || policy == FlushPolicy::turn) {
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

/// Sends the first messages in the pool, until the socket is full. Meanwhile the lane only appends
/// to the queue, which does not move its elements. Suspends.
Result<Void> SendQueue::transfer() {
  TransferIo* const io = transport_.transfer_io();
  if (!io) return fail(Errno::proto, "rpc", "the peer changed to a local link in mid-stream");
  std::vector<Message*> messages;
  pieces_.clear();
  for (std::size_t bytes = 0; Message& message : queue_) {
    if (pieces_.size() >= pieces_max || bytes >= first_sent_ + transfer_bytes_max) break;
    bytes += size_of(message);
    append_pieces(pieces_, message);
    messages.push_back(&message);
  }
  skip(pieces_, first_sent_);
  Result<std::size_t> last = 0;
  std::size_t bytes = 0, calls = 0;
  network_transfers::note();
  is_transferring_ = true;
  io->transfer([&] {
    for (Message* message : messages) complete_checksum(*message);
    do {
      ++calls;
      last = io->send_now(pieces_);
      bytes += last.value_or(0);
      skip(pieces_, last.value_or(0));
    } while (last.value_or(0) > 0 && !pieces_.empty());
  });
  is_transferring_ = false;
  if (is_shut_) {
    queue_.clear();
    return Void{};
  }
  system_calls_ += calls;
  TRY_VOID(last);
  is_full_ = !pieces_.empty();
  sent(bytes);
  return Void{};
}

void SendQueue::sent(std::size_t bytes) {
  bytes_sent_ += bytes;
  queued_bytes_ -= bytes;
  first_sent_ += bytes;
  while (!queue_.empty() && first_sent_ >= size_of(queue_.front())) {
    Message& message = queue_.front();
    first_sent_ -= size_of(message);
    transfer_messages_ -= message.needs_transfer;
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
      TRY_VOID(transfer_messages_ > 0 ? transfer() : flush());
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
  if (!is_transferring_) queue_.clear();
  transfer_messages_ = 0;
  queued_bytes_ = 0;
  work_.notify_all();
  room_.notify_all();
}

}  // namespace ashlar
