// The outgoing queue of a connection, which batches messages into few system calls.
#pragma once

#include <deque>
#include <memory>
#include <vector>

#include "core/iobuf.h"
#include "core/sync.h"
#include "rpc/budget_claim.h"
#include "rpc/transport/transport.h"

namespace ashlar {

class PayloadChecksum;

/// The latest time at which a message is sent.
enum class FlushPolicy {
  now,
  turn,      ///< At the end of the lane's turn, with the other messages of that turn.
  deferred,  ///< With the next other message, or after SendQueue::defer_time_max.
};

/// The outgoing messages of one connection, in order. The sender tries the socket at once. The
/// writer fiber sends what does not fit and what is held back for batching. A peer that does not
/// read blocks only the senders on its own connection. While a large payload is queued, only the
/// writer fiber sends, and it does so in the thread pool (docs/internals/many-cores.md).
/// cost  1 system call for a single message, or for up to batch_messages_max that become ready in
///       the same turn of the lane
class SendQueue {
 public:
  /// A batch is sent before the end of the turn when it reaches one of these limits.
  static constexpr std::size_t batch_messages_max = 16;
  static constexpr std::size_t batch_bytes_max = 128 * 1024;
  /// Senders that may suspend wait while more is queued than this.
  static constexpr std::size_t queued_bytes_max = 8 << 20;
  static constexpr Nanos defer_time_max = std::chrono::milliseconds(1);

  explicit SendQueue(Transport& transport) : transport_(transport) {}

  struct Message {
    IoBuf head;
    Payload payload;
    /// If set, the checksum in `head` does not cover the payload yet.
    std::shared_ptr<PayloadChecksum> checksum = {};
    BudgetClaim claim = {};
    bool needs_transfer = false;  ///< Set by the queue.
  };

  /// Sends the message or queues it. Does not suspend. errors  those of Transport::try_send
  Result<Void> send(Message message, FlushPolicy policy);
  /// Suspends while the queue is over queued_bytes_max.
  void wait_for_room();
  /// Sends what is queued, for the life of the connection; the writer fiber. Suspends.
  /// errors  canceled, notconn after shut(), what try_send gives
  Result<Void> run();
  /// Drops what is queued and ends run(). A transfer keeps its buffers until it has ended.
  void shut();

  std::size_t queued_bytes() const { return queued_bytes_; }
  std::uint64_t bytes_sent() const { return bytes_sent_; }
  std::uint64_t system_calls() const { return system_calls_; }

 private:
  Result<Void> flush();
  Result<Void> transfer();
  void sent(std::size_t bytes);

  Transport& transport_;
  std::deque<Message> queue_;
  std::size_t first_sent_ = 0;  ///< Bytes of the first message that are out already.
  std::size_t queued_bytes_ = 0;
  std::uint64_t bytes_sent_ = 0;
  std::uint64_t system_calls_ = 0;
  std::size_t transfer_messages_ = 0;  ///< Queued messages that need a transfer.
  bool is_transferring_ = false;
  bool is_full_ = false;  ///< The socket took no more; the writer waits for it.
  bool is_shut_ = false;
  bool is_due_ = true;       ///< The writer sends what is queued, without further waiting.
  Nanos leaves_at_ = never;  ///< When it is due at the latest.
  std::vector<iovec> pieces_;
  Condition work_;
  Condition room_;
};

}  // namespace ashlar
