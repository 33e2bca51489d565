#pragma once

#include <deque>
#include <vector>

#include "core/iobuf.h"
#include "core/sync.h"
#include "rpc/transport/transport.h"

namespace ashlar {

/// When a message leaves at the latest.
enum class FlushPolicy {
  now,
  turn,      ///< At the end of the lane's turn, together with others of it.
  deferred,  ///< With the next message that is in a hurry, or after SendQueue::patience.
};

/// Messages on their way out of one connection, in order. Whoever sends tries the socket at once;
/// what does not fit, or what is held back to leave together with others, goes out by the writer
/// fiber. A peer that does not read holds back its own senders only.
/// cost  1 system call for a message alone; one for up to batch_messages_max that become ready in
///       the same turn of the lane
class SendQueue {
 public:
  /// Held back messages leave without waiting for the turn's end when there are so many.
  static constexpr std::size_t batch_messages_max = 16;
  static constexpr std::size_t batch_bytes_max = 128 * 1024;
  /// Senders that may suspend wait while more is queued than this.
  static constexpr std::size_t queued_bytes_max = 8 << 20;
  static constexpr Nanos defer_time_max = std::chrono::milliseconds(1);

  explicit SendQueue(Transport& transport) : transport_(transport) {}

  struct Message {
    IoBuf head;
    Payload payload;
  };

  /// Sends the message or queues it. Does not suspend. errors  what Transport::try_send gives
  Result<Void> send(Message message, FlushPolicy policy);
  /// Suspends while the queue is over queued_bytes_max.
  void wait_for_room();
  /// Sends what is queued, for the life of the connection; the writer fiber. Suspends.
  /// errors  canceled, notconn after shut(), what try_send gives
  Result<Void> run();
  /// Drops what is queued and ends run().
  void shut();

  std::size_t queued_bytes() const { return queued_bytes_; }
  std::uint64_t bytes_sent() const { return bytes_sent_; }
  std::uint64_t system_calls() const { return system_calls_; }

 private:
  Result<Void> flush();
  void sent(std::size_t bytes);

  Transport& transport_;
  std::deque<Message> queue_;
  std::size_t first_sent_ = 0;  ///< Bytes of the first message that are out already.
  std::size_t queued_bytes_ = 0;
  std::uint64_t bytes_sent_ = 0;
  std::uint64_t system_calls_ = 0;
  bool is_full_ = false;  ///< The socket took no more; the writer waits for it.
  bool is_shut_ = false;
  bool is_due_ = true;       ///< The writer sends what is queued, without further waiting.
  Nanos leaves_at_ = never;  ///< When it is due at the latest.
  std::vector<iovec> pieces_;
  Condition work_;
  Condition room_;
};

}  // namespace ashlar
