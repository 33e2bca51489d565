// One client's connection: its bytes in both directions, and how long the gateway waits for them.
#pragma once

#include <functional>
#include <memory>
#include <string_view>

#include "core/iobuf.h"
#include "protocol/s3/status.h"
#include "rpc/transport/transport.h"
#include "xlators/protocol/s3/http/source.h"

namespace ashlar::s3 {

/// A transport has no timeouts, so the owner must call close_if_overdue() regularly.
class Connection final : public Source {
 public:
  static constexpr Nanos progress_timeout = std::chrono::seconds(60);

  /// status  gets the counts of bytes
  Connection(Lane& lane, std::unique_ptr<Transport> transport, GatewayStatus& status)
      : lane_(lane), transport_(std::move(transport)), status_(status) {}

  /// errors  RequestTimeout: the connection is broken, or has timed out
  Result<std::size_t> read(std::span<char> into) override;
  /// Sends `text` and then `data`. Suspends until the transport has taken all of it.
  /// errors  as read
  Result<Void> send(std::string_view text, const Payload& data = {});
  /// As send(), but if the client needs more than a second for `data`, the connection calls
  /// `release`, no longer uses `data`, and returns as soon as the client can take more. The caller
  /// must continue its stream after the returned number of bytes. That number can exceed the size of
  /// `data`, because TLS reports bytes of an earlier call when they have left.
  Result<std::size_t> send_or_release(const Payload& data, std::function<void()> release);
  /// Drops input until the client closes its side, but for two seconds at most. A socket that is
  /// closed with unread input resets the connection, and the client may then miss the reply.
  void discard_input();

  /// Until further notice, no wait lasts beyond this lane time.
  void set_deadline(Nanos deadline) { deadline_ = deadline; }
  /// Also releases the data of a send that has stalled.
  void close_if_overdue();
  /// Makes all waits, now and later, fail.
  void close();
  bool is_closed() const { return is_closed_; }

 private:
  void begin_wait() { wait_ends_ = lane_.now() + progress_timeout; }
  std::unexpected<Error> broken();
  Result<std::size_t> send_pieces(std::span<iovec> rest);

  Lane& lane_;
  const std::unique_ptr<Transport> transport_;
  GatewayStatus& status_;
  Nanos deadline_ = never;
  Nanos wait_ends_ = never;  ///< never while the gateway does not wait for the client.
  std::function<void()> release_;
  Nanos release_at_ = never;
  bool is_released_ = false;
  bool is_closed_ = false;
};

}  // namespace ashlar::s3
